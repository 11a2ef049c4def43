// One run of JetStream by seed: bursts of clients with a fault in their midst, then calm, in which
// all has to serve again, and at last the checks of the histories.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "test/sim/cluster_simulation.hpp"
#include "test/sim/scenario.hpp"

namespace troupe::test {

struct jetstream_shape {
  size_t nodes = 1;
  size_t jetstream_nodes = 1; // the first ones
  unsigned replicas = 1;
  bool is_logged = false; // faults, requests, answers and the servers' logs go to standard error
  /// Called before the servers start: to show that the checkers notice a broken rule.
  std::function<void(cluster_simulation&)> sabotage{};
};

run_outcome run_jetstream_scenario(caf::actor_system& system, uint64_t seed,
                                   const jetstream_shape& shape);

} // namespace troupe::test
