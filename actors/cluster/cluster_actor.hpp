// A server's part in its cluster: listens for routes, dials them, and carries out what
// `topology_core` decides.
//
// Pinned to reactor 0. Supervises the routes, each an actor of its own: the `down_msg` of one
// drives the redial. Ends by `stop_links`, after the last of them.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/cluster_report.hpp"
#include "actors/cluster/route_protocol.hpp"
#include "actors/cluster/topology_core.hpp"
#include "actors/links/link_history.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/links/link_set.hpp"
#include "actors/raft/beat_listener.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/cluster_view.hpp"
#include "actors/session/link_roster.hpp"

namespace troupe::cluster {

/// The server's gateways and leaf connections hear of the cluster by these. Each may be empty.
struct cluster_listeners {
  std::function<void(const std::string& cluster, std::vector<peer_info> peers)> on_peers;
  std::function<void(const peer_info& about)> on_gateway;
};

struct cluster_parts {
  cluster_rules_ptr rules;
  int listener = -1; // a listening socket, taken over
  links::link_environment_ptr links;
  std::shared_ptr<link_roster> roster;
  cluster_listeners listeners;
  raft::network_setup beats; // for the `beat_listener`
  /// Hears what clients are to be told whenever servers come or go.
  std::function<void(const cluster_view_ptr&)> on_change;
};

/// One INFO for each cluster that this server has a gateway to, as gossip for its peers.
struct connected_gateways {
  std::vector<peer_info> clusters;
};

using cluster_handle =
    route_events::extend<caf::reacts_to<links::open_socket_ptr>,
                         caf::reacts_to<links::dialed_route_ptr>, caf::reacts_to<cluster_rules_ptr>,
                         caf::reacts_to<links::lame_duck_begins>,
                         caf::reacts_to<links::borders_changed>, caf::reacts_to<connected_gateways>,
                         caf::reacts_to<links::stop_links>,
                         // For the monitoring pages.
                         caf::replies_to<cluster_query>::with<cluster_report_ptr>,
                         caf::replies_to<describe_query>::with<actor_report_ptr>>;

class cluster_actor final : public pinned<cluster_handle::base>, public topology_port {
public:
  cluster_actor(caf::actor_config& cfg, cluster_parts parts);

  const char* name() const override { return "cluster"; }
  /// On its reactor.
  const topology_core& topology() const { return topology_; }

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
  void log_warning(std::string_view text) override;
  uint64_t random(uint64_t bound) override;

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  struct route_entry : links::supervised_link {
    std::string host;
    std::string server_id, server_name; // from its admission on
  };

  void on_accepted(links::open_socket socket);
  void on_dialed(links::dialed_route& route);
  void add_link(link_id id, links::open_socket socket, std::optional<route_address> dialed);
  void report_failure(const links::dialed_route& route);
  void on_login(const route_login& login);
  void on_introduced(const route_introduced& route);
  void on_info(const route_info& route);
  void on_down(const caf::down_msg& down);
  void apply(const cluster_rules_ptr& rules);
  void send_borders();
  void stop();
  caf::result<cluster_report_ptr> report();
  caf::result<actor_report_ptr> describe();
  /// At the end of each event: tells what changed, and wakes in time for what comes next.
  void arm();
  void listen_for_beats();
  void hide_migration_origins();
  void tell_change();
  void on_timer(nanos now);
  static void timer_fired(void* self, nanos now);

  cluster_parts parts_;
  links::link_listener listener_;
  topology_core topology_;
  raft::beat_listener beats_;
  links::link_history history_;
  links::link_set<route_actor, route_entry> links_;
  std::map<link_id, route_address> dialing_; // until the connection is open
  timer timer_;
  nanos retry_listener_at_{};
  bool changed_ = true;                              // since clients were told of the servers
  bool met_clients_ = false, met_websocket_ = false; // addresses of others, at some time
  std::set<std::string> unadvertised_;               // server ids
  bool stopping_ = false;
  nanos started_{};
};

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::connected_gateways)
