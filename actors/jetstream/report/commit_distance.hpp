// Measures how far a replica is behind its leader, as the time from hearing a commit index to
// applying it. A count of entries would say nothing: they have any size.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class commit_distance {
public:
  using time = std::chrono::nanoseconds;
  enum class state : std::uint8_t { unknown, near, far };
  /// A replica comes near within the first, and stays near within the second.
  static constexpr std::chrono::seconds near_within{2}, far_from{5};

  /// Call it in each turn while the replica has a leader, with the newest commit that it has named.
  state step(raft::log_index commit, raft::log_index applied, time now) {
    if (now >= next_due()) state_ = state::far;
    if (heard_at_ && applied >= goal_) {
      if (now - *heard_at_ < near_within) state_ = state::near;
      heard_at_.reset();
    }
    if (heard_at_) return state_;
    if (applied >= commit) return state_ = state::near;
    goal_ = commit;
    heard_at_ = now;
    return state_;
  }
  /// Returns the time at which the replica is far, unless it catches up first.
  time next_due() const {
    if (!heard_at_ || state_ == state::far) return time::max();
    return *heard_at_ + (state_ == state::near ? far_from : near_within);
  }

private:
  state state_ = state::unknown;
  raft::log_index goal_{};
  std::optional<time> heard_at_; // of `goal_`, until that is applied
};

} // namespace troupe::jetstream
