// A server's part in its super-cluster: listens for gateways, dials them, and carries out the
// decisions of `mesh_core`.
//
// Pinned to reactor 0. Supervises the connections, each an actor of its own: the `down_msg` of one
// drives the redial. Ends by `stop_links`, after the last of them.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/gateway/gateway_report.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/link_roster.hpp"

namespace troupe::gateway {

struct gateway_parts {
  gateway_rules_ptr rules;
  int listener = -1; // taken over
  links::link_environment_ptr links;
  std::shared_ptr<link_roster> roster;
  std::function<link_id()> next_id;
  std::function<void(std::vector<peer_info>)> gossip_to_routes;
};

/// The other servers of this cluster have changed.
struct cluster_peers {
  std::vector<peer_info> all;
};
/// A route has brought gossip about another cluster.
struct route_gossip {
  peer_info about;
};

using gateway_handle = gateway_events::extend<
    caf::reacts_to<links::open_socket_ptr>, caf::reacts_to<links::dialed_route_ptr>,
    // From the cluster actor.
    caf::reacts_to<cluster_peers>, caf::reacts_to<route_gossip>,
    // From the node.
    caf::reacts_to<gateway_rules_ptr>, caf::reacts_to<links::lame_duck_begins>,
    caf::reacts_to<links::borders_changed>, caf::reacts_to<links::stop_links>,
    caf::reacts_to<routing::silent_servers_ptr>,
    // For the monitoring pages.
    caf::replies_to<gateway_query>::with<gateway_report_ptr>,
    caf::replies_to<describe_query>::with<actor_report_ptr>>;

class gateway_actor final : public pinned<gateway_handle::base>, private mesh_port {
public:
  gateway_actor(caf::actor_config& cfg, gateway_parts parts);
  const char* name() const override { return "gateways"; }

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  // mesh_port
  link_id dial(const remote_cluster& remote, const route_address& to) override;
  void admit(link_id link) override;
  void close(link_id link, closed_reason why, std::string_view text) override;
  void send_info(link_id link, const peer_info& info) override;
  void gossip_to_routes(std::vector<peer_info> clusters) override;
  uint64_t random(uint64_t bound) override { return parts_.links->workers().random_below(bound); }

  void apply(gateway_rules_ptr rules);
  void on_accepted(links::open_socket socket);
  void on_dialed(links::dialed_route& outcome);
  void log_failure(const remote_cluster& remote, const links::dialed_route& outcome) const;
  void add_link(link_id id, links::open_socket socket, std::optional<dial_target> target);
  void on_introduced(const gateway_introduced& link);
  void on_info(const gateway_info& link);
  void send_borders();
  void suspect_links();
  void on_down(const caf::down_msg& down);
  caf::result<gateway_report_ptr> report();
  caf::result<actor_report_ptr> describe();
  void stop();
  void arm();
  void on_timer(nanos now);

  gateway_parts parts_;
  links::link_listener listener_;
  mesh_core mesh_;
  links::link_set<gateway_link_actor, gateway_entry> links_;
  std::map<link_id, dial_target> dialing_;
  raft::silent_servers silent_;
  timer timer_;
  nanos started_{}, retry_listener_at_{};
  bool stopping_ = false;
};

} // namespace troupe::gateway

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::cluster_peers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::route_gossip)
