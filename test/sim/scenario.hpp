// From a seed to a list of operations, from that list to a verdict, and to a shorter list.
#pragma once

#include <caf/fwd.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "test/sim/event_queue.hpp"
#include "test/sim/rare_paths.hpp"

namespace troupe::test {

/// Valid whichever others are left out: it has its own time, and names no other operation.
struct operation {
  enum class kind : uint8_t {
    part,
    heal,
    stop_or_start,
    cut,
    lame_duck,
    subscribe,
    publish,
    request,
    flood
  };

  size_t number = 0; // in the seed's whole list
  nanos at{};
  kind what = kind::heal;
  size_t node = 0, other = 0;
  uint64_t choice = 0; // decides the rest: reactor, account, subject, duration
};
using operations = std::vector<operation>;

struct run_outcome {
  std::string fault; // the first violation; empty without one
  path_counts paths;
  uint64_t digest = 0; // of all bytes on all links, and their times
};

operations operations_of(uint64_t seed);
std::string describe(const operation& op);
/// One cluster.
run_outcome run_scenario(caf::actor_system& system, uint64_t seed, const operations& ops);
/// The same in a tree of clusters, where a fault cuts the uplinks of a server or restarts it.
run_outcome run_tree_scenario(caf::actor_system& system, uint64_t seed, const operations& ops);
/// Leaves out operations for as long as `fails` holds, until each one that remains is needed.
operations shrink(operations ops, const std::function<bool(const operations&)>& fails);

} // namespace troupe::test
