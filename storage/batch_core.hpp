// Lets the next batch wait for the publishers that the last commit has answered.
//
// Synchronous publishers otherwise split into two halves that take turns, and each waits for two
// syncs. The wait ends when as many new publishes have come as were answered, or after half a
// sync. If less than half of them came, they are no such publishers, and nothing waits for a
// second. The same holds if batches keep leaving before the last one is committed, as on a long
// route.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::storage {

class batch_core {
public:
  using nanos = std::chrono::nanoseconds;

  /// Counts publishes for the next batch.
  void on_publishes(std::uint64_t count) { waiting_ += count; }
  /// A batch begins, with all publishes so far.
  void on_batch(nanos now) {
    const std::uint64_t missing = awaited_ - std::min(awaited_, waiting_);
    if (has_held_ && now >= hold_until_ && missing * 2 > in_batch_) paused_until_ = now + pause;
    in_batch_ = std::exchange(waiting_, 0);
    awaited_ = 0;
    has_held_ = false;
  }
  /// A batch has waited in vain for the commit of the one before it.
  void on_late_commit(nanos now) {
    if (++late_commits_ >= max_late_commits) paused_until_ = now + pause;
  }
  /// Notes how long a sync has taken.
  void on_sync(nanos took) { sync_time_ = std::min(took, std::exchange(last_sync_, took)); }
  /// The last batch is committed, and its publishers are answered.
  void on_commit(nanos now) {
    late_commits_ = 0;
    awaited_ = is_paused(now) ? 0 : waiting_ + in_batch_;
    hold_until_ = now + std::min(sync_time_ / 2, max_hold);
  }

  /// Returns whether a batch that is ready has to wait, until `hold_until` at the latest.
  bool holds(nanos now) {
    const bool is_held = lacks_publishes() && now < hold_until_;
    has_held_ = has_held_ || is_held;
    return is_held;
  }
  bool lacks_publishes() const { return waiting_ < awaited_; }
  nanos hold_until() const { return hold_until_; }
  bool is_paused(nanos now) const { return now < paused_until_; }
  std::uint64_t publishes_in_batch() const { return in_batch_; }
  /// The shorter one of the last two syncs, so that a single stall holds nothing.
  nanos sync_time() const { return sync_time_; }

private:
  static constexpr nanos pause = std::chrono::seconds{1}, max_hold = std::chrono::milliseconds{50};

  static constexpr unsigned max_late_commits = 4;

  unsigned late_commits_ = 0; // in a row
  std::uint64_t waiting_ = 0, in_batch_ = 0;
  std::uint64_t awaited_ = 0; // the next batch is complete with so many
  nanos sync_time_{}, last_sync_{}, hold_until_{}, paused_until_ = nanos::min();
  bool has_held_ = false;
};

} // namespace troupe::storage
