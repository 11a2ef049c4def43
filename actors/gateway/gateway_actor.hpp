// A server's part in its super-cluster: listens for gateways, dials them, and carries out the
// decisions of `mesh_core`.
//
// Pinned to the links' reactor. Ends by `stop_gateways`, once its connections are closed.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "actors/gateway/gateway_report.hpp"
#include "actors/links/link_directory.hpp"
#include "actors/links/link_listener.hpp"
#include "actors/links/link_workers.hpp"
#include "actors/links/node_notices.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::gateway {

/// The gateway block; a reload sends another.
struct gateway_rules {
  mesh_settings mesh;
  links::link_settings link;
  tls_context_ptr tls;                               // nullptr: the port takes no TLS
  std::map<std::string, tls_context_ptr> remote_tls; // of clusters with a tls block of their own
  // One in so many failed attempts is logged as an error: before the first connection, and after.
  int64_t dial_reports = 1, redial_reports = 1;
};
using gateway_rules_ptr = std::shared_ptr<const gateway_rules>;

struct gateway_parts {
  gateway_rules_ptr rules;
  int listener = -1; // taken over
  links::link_directory_ptr directory;
  links::link_workers* workers = nullptr; // outlive the actor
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
struct stop_gateways {};

using gateway_handle = caf::typed_actor<
    // From the threads of `link_workers`.
    caf::reacts_to<links::dialed_route_ptr>, caf::reacts_to<links::handshake_stepped>,
    caf::reacts_to<links::login_checked>,
    // From the cluster actor.
    caf::reacts_to<cluster_peers>, caf::reacts_to<route_gossip>,
    // From the node.
    caf::reacts_to<gateway_rules_ptr>, caf::reacts_to<links::accounts_changed>,
    caf::reacts_to<links::lame_duck_begins>, caf::reacts_to<stop_gateways>,
    // For the monitoring pages.
    caf::replies_to<gateway_query>::with<gateway_report_ptr>,
    caf::replies_to<filter_slice>::with<filter_report_ptr>,
    caf::replies_to<describe_query>::with<actor_report_ptr>>;

class gateway_actor final : public pinned<gateway_handle::base>,
                            private mesh_port,
                            private gateway_owner {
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
  uint64_t random(uint64_t bound) override { return random_() % bound; }

  // gateway_owner
  void run_elsewhere(link_id link, std::function<void()> step) override;
  login_verdict authorize(const gateway_link& link, const peer_connect& who) override;
  mesh_core& mesh() override { return mesh_; }
  void arm() override;
  void on_end(link_id link) override;

  gateway_link* link_of(link_id id);
  const tls_context_ptr& tls_towards(const std::string& cluster) const;
  void apply(gateway_rules_ptr rules);
  void on_accepted(int fd, const std::string& host);
  void on_dialed(const links::dialed_route& outcome);
  void log_failure(const remote_cluster& remote, const links::dialed_route& outcome) const;
  void open_link(gateway_link_parts link, const tls_context_ptr& tls);
  gateway_report_ptr report(gateway_query query) const;
  actor_report_ptr describe();
  void stop();
  void on_timer(nanos now);

  gateway_parts parts_;
  links::link_listener listener_;
  mesh_core mesh_;
  gateway_links links_;
  std::map<link_id, dial_target> dialing_;
  std::vector<std::unique_ptr<gateway_link>> closed_; // until the reactor has let go of them
  std::mt19937_64 random_{std::random_device{}()};
  timer timer_;
  nanos started_, refresh_at_{};
  bool stopping_ = false;
};

} // namespace troupe::gateway

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::cluster_peers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::route_gossip)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_rules_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::stop_gateways)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::gateway_report_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::filter_slice)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::gateway::filter_report_ptr)
