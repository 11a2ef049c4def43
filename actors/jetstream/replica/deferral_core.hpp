// Decides how long a replica defers the work on its files. The node's log has made the entries
// durable, and keeps them until a checkpoint follows the files' sync.
//
// A deferral begins with the first entry after a sync. Once it has ended, the files are synced a
// second after their first write, and only that sync allows the next deferral.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

class deferral_core {
public:
  using nanos = std::chrono::nanoseconds;
  /// Of one stream. So many bytes are worth a sync.
  static constexpr std::int64_t max_bytes = 1 << 20;
  /// Bounds the number of entries that a start reads again.
  static constexpr std::int64_t entry_overhead = 128;

  explicit deferral_core(nanos max_time) : max_time_(max_time) {}

  /// Counts an entry. `room` is the part of the node's budget that no replica has taken.
  void on_entry(std::int64_t size, std::int64_t room, nanos now) {
    size += entry_overhead;
    if (has_ended_ || size > std::min(room, max_bytes - bytes_)) return end();
    if (bytes_ == 0) until_ = now + max_time_;
    bytes_ += size;
  }
  void on_time(nanos now) {
    if (bytes_ > 0 && now >= until_) end();
  }
  void end() {
    on_sync();
    has_ended_ = true;
  }
  /// A unit syncs all entries so far.
  void on_sync() { *this = deferral_core(max_time_); }

  /// No sync is due before this time.
  nanos until() const { return until_; }
  /// Returns this replica's part of the node's budget.
  std::int64_t bytes() const { return bytes_; }

private:
  nanos max_time_, until_ = nanos::min();
  std::int64_t bytes_ = 0;
  bool has_ended_ = false;
};

} // namespace troupe::jetstream
