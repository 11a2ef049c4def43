// The free space of a cluster node's volume, and the part of it that messages must leave.
//
// A replica cannot refuse an entry that is committed, and a purge is an entry too. So the node
// stops taking messages while the volume still has *headroom*: an eighth of the space that streams
// have or could have, from 4 to 128 MiB.
//
// Thread: any. measure() and after_write() may wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>

namespace troupe::storage {

class volume_gauge {
public:
  struct reading {
    uint64_t free = 0, streams = 0; // bytes
  };

  explicit volume_gauge(std::function<reading()> read);

  /// Several times a second.
  void measure();
  /// Measures if writes could use the room up between two calls of measure().
  void after_write();
  /// Has measure() call `tell` whenever the free space has grown by an eighth, and by 1 MiB at
  /// least. `tell` must not measure.
  void on_growth(std::function<void()> tell);

  int64_t headroom() const { return headroom_.load(std::memory_order_relaxed); }
  /// For messages; below 0 within the headroom.
  int64_t room() const {
    return free_.load(std::memory_order_relaxed) - owed.load(std::memory_order_relaxed)
           - headroom();
  }
  /// Free all space that is not needed, before messages have to be refused.
  bool is_short() const { return room() < headroom(); }

  /// Bytes that the log and the streams have taken and not yet written. Each adds its part.
  std::atomic<int64_t> owed{0};

private:
  const std::function<reading()> read_;
  std::mutex mutex_; // an older reading must not replace a newer one
  std::function<void()> tell_growth_;
  uint64_t lowest_free_ = INT64_MAX / 4; // since the last growth was told
  std::atomic<int64_t> free_{0}, headroom_{0};
};

} // namespace troupe::storage
