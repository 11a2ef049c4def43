// Counts the leaders of a group, and decides when the lack of one is a lost quorum. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class leader_watch {
public:
  using time = std::chrono::nanoseconds;
  /// Longer than an election; after a start, than the start of the other servers.
  static constexpr std::chrono::seconds patience{3}, first_patience{10}, repeat_after{20};

  enum class event : std::uint8_t { none, new_leader, quorum_lost, quorum_still_lost };

  event step(bool has_leader, raft::term_number term, time now) {
    if (has_leader) {
      due_ = time::max();
      is_lost_ = false;
      if (std::exchange(term_, term) == term) return event::none;
      ++leaders_;
      return event::new_leader;
    }
    if (due_ == time::max()) due_ = now + (leaders_ > 0 ? patience : first_patience);
    if (now < due_) return event::none;
    due_ = now + repeat_after;
    return std::exchange(is_lost_, true) ? event::quorum_still_lost : event::quorum_lost;
  }
  /// In place of a step, while this member cannot tell whether the group has a leader.
  void suspend() { due_ = time::max(); }
  time next_due() const { return due_; }
  std::uint64_t leaders() const { return leaders_; }

private:
  time due_ = time::max();
  raft::term_number term_{};
  std::uint64_t leaders_ = 0;
  bool is_lost_ = false;
};

} // namespace troupe::jetstream
