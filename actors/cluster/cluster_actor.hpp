// A server's part in its cluster: listens for routes, dials them, and carries out what
// `topology_core` decides.
//
// Pinned to one reactor, with all routes of the server. Ends by `stop_cluster`, once its
// connections are closed.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/cluster/cluster_report.hpp"
#include "actors/cluster/route_link.hpp"
#include "actors/cluster/topology_core.hpp"
#include "actors/links/link_history.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/links/link_workers.hpp"
#include "actors/links/node_notices.hpp"
#include "actors/observe/counters.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/cluster_view.hpp"

namespace troupe::cluster {

/// What the cluster block says; a reload sends another.
struct cluster_rules {
  topology_settings topology;
  route_settings route;
  // Every so many failed dials is an error in the log, the others are debug lines: until a server
  // was reached, and afterwards.
  int64_t dial_reports = 3600, redial_reports = 1;
  tls_context_ptr tls; // nullptr: routes are in clear
  route_permissions_ptr permissions;
};
using cluster_rules_ptr = std::shared_ptr<const cluster_rules>;

/// The server's gateways and leaf connections hear of the cluster by these. Each may be empty.
struct cluster_listeners {
  std::function<void(const std::string& cluster, std::vector<peer_info> peers)> on_peers;
  std::function<void(const peer_info& about)> on_gateway;
};

struct cluster_parts {
  cluster_rules rules;
  int listener = -1; // a listening socket, taken over
  links::link_directory_ptr directory;
  links::link_workers* workers = nullptr; // outlive the actor
  cluster_listeners listeners;
  /// Hears what clients are to be told whenever servers come or go.
  std::function<void(const cluster_view_ptr&)> on_change;
};

/// One INFO for each cluster that this server has a gateway to, as gossip for its peers.
struct connected_gateways {
  std::vector<peer_info> clusters;
};
struct stop_cluster {};

using cluster_handle =
    caf::typed_actor<caf::reacts_to<links::dialed_route_ptr>,
                     caf::reacts_to<links::handshake_stepped>, caf::reacts_to<links::login_checked>,
                     caf::reacts_to<cluster_rules_ptr>, caf::reacts_to<links::accounts_changed>,
                     caf::reacts_to<links::lame_duck_begins>, caf::reacts_to<connected_gateways>,
                     caf::reacts_to<stop_cluster>,
                     // For the monitoring pages.
                     caf::replies_to<cluster_query>::with<cluster_report_ptr>,
                     caf::replies_to<interest_slice>::with<interest_report_ptr>,
                     caf::replies_to<describe_query>::with<actor_report_ptr>>;

class cluster_actor final : public pinned<cluster_handle::base>,

                            public topology_port,
                            public link_owner {
public:
  cluster_actor(caf::actor_config& cfg, cluster_parts parts);

  const char* name() const override { return "cluster"; }

  // topology_port
  void dial(link_id link, const route_address& to) override;
  void admit(link_id link, const route_slot& slot) override;
  void close(link_id link, closed_reason why, std::string_view err) override;
  void probe(link_id link) override;
  void tell(link_id link, const peer_info& other) override;
  void rename_cluster(std::string_view name) override;
  void peers_changed() override { changed_ = true; }
  void on_gateway_gossip(const peer_info& about) override;
  void log_error(std::string_view text) override;
  uint64_t random(uint64_t bound) override;

  // link_owner
  void run_elsewhere(route_link& link, std::function<void()> step) override;
  void on_open(route_link& link) override;
  login_verdict authorize(route_link& link, const peer_connect& who) override;
  void on_connect(route_link& link, const peer_connect& who) override;
  void on_introduction(route_link& link, const peer_info& who) override;
  void on_news(route_link& link, const peer_info& info) override;
  void on_pong(route_link& link) override;
  void on_error(route_link& link, std::string_view text) override;
  void on_end(route_link& link, closed_reason why) override;

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  route_link* link_of(link_id id);
  /// `names`: whose certificate the other side has to show, if it was dialed.
  void add_link(link_id id, int fd, const std::string& host, std::vector<std::string> names = {});
  void apply(const cluster_rules& rules);
  peer_connect login(const route_address& to) const;
  void on_dialed(const links::dialed_route& route);
  void report_failure(const links::dialed_route& route);
  void stop();
  actor_report_ptr describe();
  /// At the end of each event: tells what changed, and wakes in time for what comes next.
  void arm();
  void tell_change();
  void renew_compression();
  void on_timer(nanos now);
  static void timer_fired(void* self, nanos now);

  cluster_parts parts_;
  links::link_listener listener_;
  topology_core topology_;
  links::link_history history_;
  link_map links_;
  std::map<link_id, route_address> dialing_;      // until the connection is open
  std::vector<std::unique_ptr<route_link>> over_; // until nobody can call them any more
  timer timer_;
  nanos refresh_at_{};
  bool changed_ = true;                              // since clients were told of the servers
  bool met_clients_ = false, met_websocket_ = false; // addresses of others, at some time
  bool stopping_ = false;
  nanos started_;
};

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::connected_gateways)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_rules_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::stop_cluster)
