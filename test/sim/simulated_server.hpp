// One life of a server: its accounts, its hubs, its `link_services`, its `jetstream_service` and
// its `mqtt_service`, made from a configuration as a node makes them.
#pragma once

#include <caf/scoped_actor.hpp>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "actors/mqtt/mqtt_service.hpp"
#include "actors/node/jetstream_setup.hpp"
#include "actors/node/link_services.hpp"
#include "actors/session/client_hub.hpp"
#include "test/sim/simulated_reactors.hpp"

namespace troupe::test {

class cluster_simulation;

/// One that goes by the pool, and one that may have a route of its own. With two reactors each has
/// its link shard on another.
inline constexpr std::array<const char*, 2> simulated_accounts{"$G", "B"};
/// Stands for the system account where an index of those is expected.
inline constexpr size_t simulated_system_account = simulated_accounts.size();

inline std::string host_of_node(size_t node) { return "node" + std::to_string(node); }

class simulated_server {
public:
  /// Throws std::runtime_error if the configuration is refused.
  simulated_server(cluster_simulation& world, size_t node);
  /// After `end`, when the reactors have done all that follows from it.
  ~simulated_server();
  simulated_server(const simulated_server&) = delete;
  simulated_server& operator=(const simulated_server&) = delete;

  bool is_up() const;
  /// Hands the end of a new connection to the supervisor of its kind, or to a hub.
  void accept(simulated_end& end);
  void enter_lame_duck();
  /// The first stage of a clean stop.
  void finish_streams();
  /// Ends its streams and closes its links. The shards stay, for clients that leave later.
  void stop();
  /// Ends the remaining actors.
  void end();

  routing::shard_actor& shard(reactor_index r, size_t account) const;
  client_hub& hub(reactor_index r) const;
  const cluster::topology_core& topology() const;
  const std::string& id() const { return id_; }
  const config::server_options& options() const { return *context_->policy()->options; }
  /// Whether its clients are told to connect to that server too.
  bool advertises(const simulated_server& other) const;

  // As for the monitoring pages. Each lets the simulation run until the answer is there.
  observe::cluster_snapshot routes();
  observe::gateway_snapshot gateways();
  observe::leaf_snapshot leafs();

  const size_t node;
  simulated_process process;
  simulated_reactors reactors;
  jetstream_service streams;
  std::shared_ptr<mqtt::mqtt_service> devices; // nullptr without an `mqtt` block

private:
  void boot();
  void open_mqtt();
  void open_streams();
  void accept_device(links::open_socket from);
  node_policy_ptr make_policy() const;
  void open_accounts();
  void watch_for_failures();
  template <class Report, class Query>
  Report ask(const caf::actor& supervisor, Query query);

  cluster_simulation& world_;
  const std::string id_;
  const std::shared_ptr<routing::shard_environment> shards_;
  const std::shared_ptr<node_context> context_;
  std::vector<hub_handle> hubs_;
  link_services links_;
};

} // namespace troupe::test
