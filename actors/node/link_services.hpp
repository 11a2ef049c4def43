// The node's routes, gateways and leaf connections as one part: their start and stop order, and the
// news that passes between their actors.
//
// Belongs to the thread that has the node, and outlives the reactors' threads.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/node/cluster_setup.hpp"
#include "actors/node/gateway_setup.hpp"
#include "actors/node/leaf_setup.hpp"

namespace troupe {

/// Whether the configuration has routes, gateways or leaf nodes.
bool has_links(const config::server_options& options);

struct link_services {
  // First, so that an assignment ends the threads before their jobs' actors lose their handles.
  std::unique_ptr<links::link_workers> workers;
  link_directories directories;
  std::unique_ptr<leaf_service> leafs;       // always, since a reload may bring the first remote
  std::unique_ptr<gateway_service> gateways; // nullptr: the node has none
  std::unique_ptr<cluster_service> routes;   // likewise

  /// Binds the ports and reads the rules. Adds the sockets to `not_open`; the services own them.
  /// The node opens them once it is ready, so that no peer times out during a long start.
  result<void> bind(const node_policy& policy, std::vector<bound_socket>& not_open);
  /// Spawns the actors, before the drivers run. Makes `workers` unless they are set.
  void open(driver_pool& reactors, const std::shared_ptr<node_context>& node,
            const std::vector<hub_handle>& hubs, routing::shard_environment& shards);
  /// With their names, for supervision. Each answers `describe_query`.
  std::vector<std::pair<caf::actor, std::string>> actors() const;
  void announce(const config::server_options& options) const;

  // Any thread, after `open`.
  void reload(const node_policy& policy) const;
  /// Waits until the links follow the reloaded rules or have closed. Not on a reactor.
  void await_reload() const;
  void enter_lame_duck() const;
  /// After the clients have gone, so that their last messages still leave.
  void close() const;
};

} // namespace troupe
