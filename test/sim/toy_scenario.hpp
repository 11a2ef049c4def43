// The random life of a `toy_group`: a seed draws its size, speeds and faults.
#pragma once

#include <cstdint>
#include <string>

#include "test/sim/toy_group.hpp"

namespace troupe::raft::toy {

struct toy_outcome {
  std::string fault; // empty: all properties held
  decltype(toy_checker::paths) paths{};
};

/// Faults for some seconds, then none. Ten seconds later the group must have a leader and no doubt.
toy_outcome run_toy_seed(std::uint64_t seed, const safety_rules& rules = {},
                         bool is_traced = false);

} // namespace troupe::raft::toy
