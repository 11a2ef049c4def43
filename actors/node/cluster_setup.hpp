// From the options of a cluster to the node's part in it.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/node/link_directories.hpp"
#include "actors/node/listener.hpp"
#include "actors/session/session_messages.hpp"
#include "config/options.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// Whether the node is to be reached by other servers, or is to dial some.
bool has_routes(const config::server_options& options);

/// The part of this server's INFO that routes and gateways have in common.
peer_info peer_info_of(const node_policy& policy);

/// Logs and skips URLs without a port. `whom` is for that line: "route".
std::vector<links::route_address> addresses_of(const std::vector<std::string>& urls,
                                               const std::string& whom);

/// From a cluster or gateway block with its defaults.
template <class Block>
void set_link_limits(links::link_settings& link, const Block& own,
                     const config::server_options& options) {
  link.handshake_timeout = own.auth_timeout;
  link.ping_interval = own.ping_interval;
  link.ping_max = own.ping_max;
  link.trace = links::trace_settings::of(options);
  link.write_deadline = own.write_deadline;
  link.close_when_stuck = own.write_timeout == "close";
  link.holds_nobody = options.no_fast_producer_stall;
  link.max_payload = std::max<int64_t>(link.max_payload, options.max_payload);
  link.max_control_line = static_cast<uint32_t>(options.max_control_line);
  link.max_connect_line = static_cast<uint32_t>(config::connect_line_bound(options));
}

/// The addresses that routes pass on for the server's other links; empty: none.
struct other_ports {
  std::string gateway, leaf;
};

/// The node's routes. Belongs to the thread that has the node.
class cluster_service {
public:
  /// Binds the port for routes, adds it to `not_open` and reads their rules.
  static result<std::unique_ptr<cluster_service>>
  bind(const node_policy& policy, const other_ports& others, std::vector<bound_socket>& not_open);
  ~cluster_service();

  /// Spawns the routes' actor. The hubs hear of servers that come and go.
  void open(reactor& home, const std::shared_ptr<node_context>& node, std::vector<hub_handle> hubs,
            links::link_environment_ptr links, cluster::cluster_listeners listeners);
  /// What the cluster block says from now on. Any thread.
  void reload(const node_policy& policy, const other_ports& others);
  /// Tells the log of it.
  void announce(const config::cluster_options& options) const;
  /// Asks for the end of all routes; the actor system waits for it. The service has to outlive
  /// that.
  void close();
  const cluster::cluster_handle& handle() const { return actor_; }
  /// For monitoring. Any thread that may wait, until `close`.
  result<observe::cluster_snapshot> report(caf::actor_system& system,
                                           const link_directories& directories,
                                           observe::routed_interest what) const;
  /// Where other servers connect.
  uint16_t port() const { return port_; }

private:
  // Kept until the reactors have stopped: whoever drops the last one ends the actor on its own
  // thread.
  cluster::cluster_handle actor_;
  std::string name_, listens_at_;
  uint16_t port_ = 0;
  // Both pass to the actor in `open`.
  int listener_ = -1;
  cluster::cluster_rules rules_;
};

} // namespace troupe
