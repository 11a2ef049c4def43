// Shares one slice of a reactor's turn among the API calls to all streams of an account.
//
// A slice that is used up is followed by turns without calls, in which the reactor answers the
// sockets that have become ready meanwhile. Streams then take turns: each has its part in one slice
// of a round.
//
// Pure. A stream that is not admitted asks again in the next turn, or never.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::jetstream {

class call_slices {
public:
  /// Of a stream: when it was last admitted.
  struct admission {
    std::uint64_t round = 0, turn = 0;
  };

  /// For one step of a call. `turn` counts the reactor's turns from 1.
  bool admit(std::uint64_t turn, admission& last) {
    if (turn > turn_ + (used_ < slice_ ? 0 : free_turns)) begin_slice(turn);
    const bool is_owed = last.round != round_;
    if (used_ < slice_ && (is_owed || last.turn == turn)) {
      last = {round_, turn};
      return true;
    }
    is_round_open_ = is_round_open_ || is_owed;
    ++refusals_;
    return false;
  }
  void on_step(std::chrono::nanoseconds took) { used_ += took; }

private:
  /// A driver of several reactors polls only before every second turn.
  static constexpr std::uint64_t free_turns = 2;
  /// Asking again costs time too, so a fixed slice would make the work grow with the square of the
  /// waiting streams, and would not shorten the turns in which they all ask.
  static constexpr std::chrono::microseconds least_slice{3000}, slice_per_refusal{2};

  void begin_slice(std::uint64_t turn) {
    turn_ = turn;
    used_ = {};
    slice_ = std::max(least_slice, slice_per_refusal * std::exchange(refusals_, 0));
    if (!std::exchange(is_round_open_, false)) ++round_;
  }

  std::uint64_t turn_ = 0, round_ = 0;
  std::chrono::nanoseconds used_{}, slice_ = least_slice;
  int refusals_ = 0; // since the slice began
  bool is_round_open_ = false;
};

} // namespace troupe::jetstream
