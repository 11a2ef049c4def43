// From the gateway block to the node's part in a super-cluster.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/gateway/gateway_actor.hpp"
#include "actors/node/link_directories.hpp"
#include "actors/node/listener.hpp"
#include "actors/session/node_context.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// The node's gateways. Belongs to the thread that has the node, and outlives its actor.
class gateway_service {
public:
  /// Binds the port, adds it to `not_open` and reads the rules. nullptr without a gateway block.
  static result<std::unique_ptr<gateway_service>> bind(const node_policy& policy,
                                                       std::vector<bound_socket>& not_open);
  ~gateway_service();

  /// Spawns the supervisor of the gateways.
  void open(reactor& home, const std::shared_ptr<node_context>& node,
            links::link_environment_ptr links,
            std::function<void(std::vector<peer_info>)> gossip_to_routes);
  /// On the thread of the reload.
  void reload(const node_policy& policy);
  /// Logs the name and the addresses.
  void announce(const config::server_options& options) const;
  /// Any thread that may wait, until the actor stops.
  result<observe::gateway_snapshot> report(caf::actor_system& system,
                                           const link_directories& directories,
                                           const routing::account_directory& accounts,
                                           observe::routed_interest what) const;

  const gateway::gateway_handle& handle() const { return actor_; }
  uint16_t port() const { return port_; }
  /// host:port, as other clusters are told.
  const std::string& url() const { return first_rules_->mesh.self.gateway_url; }

private:
  gateway::gateway_handle actor_;
  gateway::gateway_rules_ptr first_rules_;
  int listener_ = -1; // until `open`
  uint16_t port_ = 0;
};

} // namespace troupe
