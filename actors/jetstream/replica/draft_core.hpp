// Decides between which entries of a replica a draft begins and ends.
//
// Large writes of large messages earn *credit*; other writes and time use it up. A draft begins
// once the credit reaches a threshold, and the next one follows while any is left. A draft that is
// not adopted has made a segment short for nothing, and doubles the threshold.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "actors/jetstream/space/draft_limits.hpp"

namespace troupe::jetstream {

struct entry_size {
  std::uint64_t bytes = 0;
  std::uint64_t message = 0; // the largest body among its first effects
};

/// Takes a constant time. Safe on any bytes.
entry_size size_of_entry(std::string_view entry);

class draft_core {
public:
  using nanos = std::chrono::nanoseconds;

  explicit draft_core(const draft_limits& limits) : limits_(limits) {}

  /// Counts an entry. `unlogged`: the bytes that wait for the log, with this entry's.
  void on_entry(entry_size size, std::uint64_t unlogged, nanos now);
  /// Notes that entries are in flight.
  void on_busy(nanos now) { busy_at_ = now; }
  void on_outcome(bool is_adopted);

  /// Returns whether a draft should begin behind the last entry.
  bool wants_draft() const { return !is_open_ && credit_ >= (continues_ ? 1 : threshold()); }
  void begin(nanos now);
  /// Returns whether the open draft should end with the last entry.
  bool wants_end(nanos now) const;
  /// Returns the bytes of the draft's entries.
  std::uint64_t end();
  /// Ends the open draft, and forgets the credit.
  void reset() {
    is_open_ = continues_ = false;
    credit_ = 0;
  }
  bool is_open() const { return is_open_; }
  nanos next_due() const {
    return is_open_ ? std::min(busy_at_ + limits_.pause, begun_at_ + limits_.max_age)
                    : nanos::max();
  }

private:
  std::uint64_t threshold() const { return limits_.min_bytes() << failures_; }

  const draft_limits& limits_;
  std::uint64_t credit_ = 0, bytes_ = 0;
  nanos counted_at_{}, busy_at_{}, begun_at_{};
  unsigned failures_ = 0;
  bool is_open_ = false;
  bool continues_ = false; // the last draft was worth adopting, and no entry has come since
};

} // namespace troupe::jetstream
