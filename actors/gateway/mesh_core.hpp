// The topology of a super-cluster, as one server sees it: the clusters to dial, the connections to
// admit, and the gossip to send.
//
// Pure: events with a time come in, calls on `mesh_port` go out. A server keeps one outbound
// connection to each other cluster, and accepts one from each server of those clusters.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/link_values.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/peer/documents.hpp"

namespace troupe::gateway {

using links::link_id;
using links::route_address;
using nanos = std::chrono::nanoseconds;

/// Bounds on gossip. Configured clusters and addresses are not limited.
inline constexpr size_t most_clusters = 256, most_cluster_urls = 128;

struct mesh_settings {
  peer_info self; // without `gateway_urls`
  /// The configured clusters by name. This server's own may be among them.
  std::map<std::string, std::vector<route_address>> clusters;
  /// The login that inbound connections must present, and the default for outbound ones.
  std::string user, pass;
  int64_t connect_retries = 0;
  bool connect_backoff = false;
  bool reject_unknown = false;
};

/// Another cluster. An attempt dials each of its addresses once, in random order.
struct remote_cluster {
  enum class phase : uint8_t {
    waiting,
    dialing,
    admitted, // by this server; the other one may still refuse the login
    confirmed
  };

  std::string name;
  bool configured = false;
  std::vector<route_address> listed;  // in the configuration
  std::set<std::string> discovered;   // host:port
  std::vector<route_address> untried; // in this attempt
  std::string dialed;                 // the address of `link`
  std::set<std::string> avoided;      // of a silent server; they are dialed last
  phase state = phase::waiting;
  link_id link{}; // unless waiting
  nanos due{}, last_dial{}, lost_at{};
  int64_t attempts = 0; // since the last confirmed connection
  uint64_t losses = 0;
  std::string last_error;

  /// All its addresses, sorted.
  std::vector<std::string> urls() const;
};

/// Carries out the decisions of `mesh_core`. No call may come back into the core.
/// Whether these settings let a server of that cluster connect.
bool may_join(const mesh_settings& settings, const std::string& cluster);

class mesh_port {
public:
  /// Opens a connection; `on_closed` follows if that fails.
  virtual link_id dial(const remote_cluster& remote, const route_address& to) = 0;
  virtual void admit(link_id link) = 0;
  /// Logs `text`, and closes the connection. No `on_closed` has to follow.
  virtual void close(link_id link, closed_reason why, std::string_view text) = 0;
  virtual void send_info(link_id link, const peer_info& info) = 0;
  /// The gossip for this server's routes has changed: one INFO for each connected cluster.
  virtual void gossip_to_routes(std::vector<peer_info> clusters) = 0;
  /// A number in [0, bound).
  virtual uint64_t random(uint64_t bound) = 0;

protected:
  ~mesh_port() = default;
};

class mesh_core {
public:
  explicit mesh_core(mesh_port& port) : port_(port) {}

  /// At the start and at each reload.
  void configure(mesh_settings next, nanos now);
  /// The INFO of each other server of this cluster.
  void set_peers(std::vector<peer_info> peers);
  /// Lame duck mode: other clusters are to dial this server's peers from now on.
  void leave();

  /// Whether servers of this cluster may connect.
  bool accepts(const std::string& cluster) const;
  /// The first INFO of a connection. The answer is `mesh_port::admit` or `close`.
  void on_introduction(link_id link, const peer_info& info, nanos now);
  /// A later INFO on an outbound connection: the addresses of its cluster, or gossip.
  void on_news(link_id link, const peer_info& info, nanos now);
  /// A peer of this cluster is connected to the cluster in `info`.
  void on_route_gossip(const peer_info& info, nanos now) { discover(info, now); }
  /// The first PONG proves that the login was accepted.
  void on_pong(link_id link);
  /// Before `on_closed`: the connection's server is silent, so the next one goes to another.
  void avoid_server(link_id link, const peer_info& server);
  void on_closed(link_id link, std::string_view why, nanos now);

  nanos deadline() const;
  void on_deadline(nanos now);

  /// This server's INFO.
  const peer_info& self() const { return self_; }
  const std::map<std::string, remote_cluster>& remotes() const { return remotes_; }

private:
  remote_cluster* dialed_by(link_id link);
  bool has_inbound(const std::string& cluster) const;
  bool is_name_taken(const std::string& server_name) const;
  bool is_given_up(const remote_cluster& remote, nanos now) const;
  void admit_inbound(link_id link, const peer_info& info, nanos now);
  void discover(const peer_info& info, nanos now);
  void dial_next(remote_cluster& remote, nanos now);
  nanos retry_delay(const remote_cluster& remote);
  peer_info gossip_about(const remote_cluster& remote) const;
  void update_self();
  void update_route_gossip();

  mesh_port& port_;
  mesh_settings settings_;
  peer_info self_;
  std::vector<peer_info> peers_;
  std::vector<peer_info> route_gossip_; // as last given to the port
  std::map<std::string, remote_cluster> remotes_;
  std::map<link_id, std::string> inbound_; // -> its cluster
  bool leaving_ = false;
};

} // namespace troupe::gateway
