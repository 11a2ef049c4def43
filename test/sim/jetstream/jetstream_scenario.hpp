// One run of JetStream by seed: bursts of clients with a fault in their midst, then calm, in which
// all has to serve again, and at last the checks of the histories.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_shape.hpp"
#include "test/sim/scenario.hpp"

namespace troupe::test {

class fault_injector;

/// With small files, whose sizes the seed draws. None runs yet.
void add_jetstream_servers(cluster_simulation& world, const jetstream_shape& shape,
                           const std::string& more_accounts = {});
/// Counts rare paths, and fails on an error that no fault explains. `removes`: servers are removed.
void watch_logs(cluster_simulation& world, fault_injector& faults, bool removes);
/// Runs the world until the condition holds, and fails if that takes longer than `within`.
void await_condition(cluster_simulation& world, nanos within,
                     const std::function<bool()>& condition, const std::string& what);
/// Does so until all servers are healthy, and have the routes of their accounts.
void await_settled(cluster_simulation& world, nanos within, const jetstream_shape& shape);

run_outcome run_jetstream_scenario(caf::actor_system& system, uint64_t seed,
                                   const jetstream_shape& shape);

} // namespace troupe::test
