// Which servers of a cluster to dial, and which connections become routes.
//
// Pure: events with a time come in, calls on `topology_port` go out. One for each node; connections
// report here once they know who is at the other end.
//
// Both servers of a pair may dial at the same time and claim the same place. The server with the
// smaller id then keeps its own connection, unless the other end closes it. A route that another
// connection wants to replace is asked for a sign of life, so that half-open ones do not keep their
// place.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/dial_plan.hpp"
#include "actors/cluster/peer_table.hpp"
#include "actors/cluster/topology.hpp"
#include "actors/links/dialed_name.hpp"

namespace troupe::cluster {

class topology_core {
public:
  topology_core(topology_port& port, topology_settings settings);
  topology_core(const topology_core&) = delete;
  topology_core& operator=(const topology_core&) = delete;

  /// This server can be reached: dials the configured routes.
  void start(nanos now) { dials_.begin(now); }
  /// A reload: these settings from now on. A made-up cluster name does not replace the present one.
  /// Routes outlast a new name, so that a cluster can be renamed server by server.
  void configure(topology_settings next, nanos now);
  /// Another server has connected.
  link_id accept();
  /// A dial has connected.
  void on_connected(link_id link, const links::dialed_name& name);

  /// The first INFO of a connection. `host` is its other end as the system sees it. The answer is
  /// `topology_port::admit` or `close`, possibly later.
  void on_introduction(link_id link, const peer_info& info, std::string_view host, nanos now);
  /// Any further INFO: about the peer itself or about another server. True: the peer takes other
  /// interest than before.
  bool on_news(link_id link, const peer_info& info, nanos now);
  void on_pong(link_id link, nanos now);
  void on_closed(link_id link, nanos now);

  /// CONNECT names the cluster too. False: the connection was closed.
  bool settle_cluster(link_id link, std::string_view name, bool dynamic, std::string_view server_id,
                      bool told, nanos now);

  /// One INFO for each cluster that this server has a gateway to. Every peer is sent them.
  void set_gateways(std::vector<peer_info> clusters);
  /// This server will end: its peers send their clients elsewhere.
  void leave();

  nanos deadline() const;
  void on_deadline(nanos now);

  const peer_info& self() const { return settings_.self; }
  /// What the peer is told of this server on a connection: `self` with what belongs to the place.
  peer_info introduction(link_id link, const route_slot& slot) const;
  /// Who is at the other end of a connection that has introduced itself.
  const std::string& server_at(link_id link) const { return links_.at(link).info.server_id; }
  bool has_pool(link_id link) const { return peers_.has_pool(links_.at(link).info); }
  /// Over how many routes this server spreads what it tells that one.
  int32_t own_pool(link_id link) const {
    return has_pool(link) ? settings_.self.route_pool_size : 1;
  }
  const peer_table& peers() const { return peers_; }
  size_t configured_routes() const { return settings_.routes.size(); }
  const dial_plan& dials() const { return dials_; }
  /// Whether the connection was opened from here.
  bool has_dialed(link_id link) const;
  /// The server at the other end, once it has introduced itself.
  std::string name_of(link_id link) const;
  /// Addresses in the configuration without a route to a server there that `is_open`.
  std::vector<std::string> missing_routes(const std::function<bool(link_id)>& is_open) const;
  /// Returns whether routes are configured and all lead only to this server, which has no peer.
  bool is_alone() const;

private:
  struct link_state {
    bool dialed = false;
    bool is_outdated = false; // its greeting preceded a reload that changed JetStream
    uint8_t gossip = gossip_usual;
    peer_info info; // with an id: it has introduced itself
    route_slot slot;
    bool routed = false;
    nanos answer_due = nanos::max();
  };

  void on_own_introduction(link_id id, nanos now);
  bool is_answered_by_another(const dial_target& target, const peer_info& newcomer) const;
  void settle(dial_target& target, bool again, nanos now);
  search_state search() const { return {peers_.all().size(), peers_.has_vacancy()}; }
  void admit_dialed(link_id id, link_state& link, nanos now);
  void admit_accepted(link_id id, link_state& link, nanos now);
  void occupy(link_id id, link_state& link, remote_server& remote, bool confirmed, nanos now);
  void spread_word(const link_state& link);
  void seek(const peer_info& server, nanos now);
  void announce_leave(link_id id);
  void remind(remote_server& remote);
  void gossip_to(remote_server& remote, const peer_info& word);
  bool do_both_pin(const remote_server& remote, std::string_view other_id,
                   const std::string& account);
  void tell_of_pinned_routes();
  void end(link_id id, closed_reason why, std::string_view err, nanos now);
  void forget(link_id id, nanos now);
  void vacate(const link_state& link, remote_server& remote, nanos now);
  nanos jitter();

  topology_port& port_;
  topology_settings settings_;
  peer_table peers_;
  dial_plan dials_;
  std::map<link_id, link_state> links_;
  std::vector<peer_info> gateways_;
  uint64_t last_link_ = 0;
  bool has_logged_alone_ = false; // since the last peer
  bool is_leaving_ = false;
};

} // namespace troupe::cluster
