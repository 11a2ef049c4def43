// The one rule for elections, commits and reads: a quorum is more than half of the voters, counting
// sound ones only; or all voters.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

/// How far a voter is: an index, a round, or 1 for yes.
struct voter_standing {
  std::uint64_t reached = 0;
  bool is_sound = false;
};

/// The most that a sound majority has reached. Quadratic, and without an allocation.
template <class Standing>
std::uint64_t reached_by_majority(std::span<const node_id> voters, const Standing& of) {
  std::uint64_t most = 0;
  for (const node_id voter : voters) {
    const std::uint64_t reached = of(voter).reached;
    if (reached <= most) continue;
    const auto count = std::ranges::count_if(voters, [&](node_id other) {
      const voter_standing standing = of(other);
      return standing.is_sound && standing.reached >= reached;
    });
    if (static_cast<std::size_t>(count) > voters.size() / 2) most = reached;
  }
  return most;
}

template <class Standing>
std::uint64_t reached_by_all(std::span<const node_id> voters, const Standing& of) {
  std::uint64_t least = voters.empty() ? 0 : UINT64_MAX;
  for (const node_id voter : voters)
    least = std::min(least, of(voter).reached);
  return least;
}

template <class Standing>
std::uint64_t reached_by_quorum(std::span<const node_id> voters, const Standing& of) {
  return std::max(reached_by_majority(voters, of), reached_by_all(voters, of));
}

} // namespace troupe::raft
