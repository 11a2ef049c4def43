// Lets the next batch wait for the publishers that the last commit has answered.
//
// Synchronous publishers otherwise split into two halves that take turns, and each waits for two
// syncs. The wait ends when as many new publishes have come as were answered, or after half a
// sync. It has failed if less than half of them came, or if the batch before it is not committed in
// time, as on a long route. When waits keep failing, the core pauses them for a second.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>

namespace troupe::storage {

class batch_core {
public:
  using nanos = std::chrono::nanoseconds;

  /// Counts publishes for the next batch.
  void on_publishes(std::uint64_t count) { waiting_ += count; }
  /// A batch begins, with all publishes so far.
  void on_batch(nanos now);
  /// A batch has waited in vain for the commit of the one before it.
  void on_late_commit(nanos now) { on_failure(now); }
  /// Notes how long a sync has taken.
  void on_sync(nanos took);
  /// The last batch is committed, and its publishers are answered.
  void on_commit(nanos now);

  /// Returns whether a batch that is ready has to wait, until `hold_until` at the latest.
  bool holds(nanos now);
  bool lacks_publishes() const { return waiting_ < awaited_; }
  nanos hold_until() const { return hold_until_; }
  bool is_paused(nanos now) const { return now < paused_until_; }
  std::uint64_t publishes_in_batch() const { return in_batch_; }
  /// Returns the shorter one of the last two syncs, so that a single stall holds nothing.
  nanos sync_time() const { return sync_time_; }

private:
  void on_failure(nanos now);

  std::uint64_t waiting_ = 0, in_batch_ = 0;
  std::uint64_t awaited_ = 0; // the next batch is complete with so many
  nanos sync_time_{}, last_sync_{}, hold_until_{}, paused_until_ = nanos::min();
  unsigned penalty_ = 0; // rises with each failed wait, and falls with each complete one
  bool has_held_ = false;
};

} // namespace troupe::storage
