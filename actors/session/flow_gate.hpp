// How a connection's backlog paces its producers, and when the connection is closed instead.
//
// - From `soft_high` on producers are held until the backlog has drained to `soft_low`, for 2 ms at most: a consumer that
//   keeps up gets short queues, which stay in the caches.
// - A consumer that has not drained by then lags. Its producers go on up to the mark, three quarters of max_pending.
// - Beyond the mark producers wait in line and go on as room appears, so a consumer that reads steadily is never closed.
//
// A consumer that takes less than `least_pace` gets more room the longer it does so, up to max_pending. A backlog beyond
// that closes it only when it has taken nothing for as long as that room lasts, so no producer waits for ever for a dead one.
// The same room is there at once when the consumer is held itself and takes nothing: it may be a client that writes first
// and reads later, in a circle of such clients.
//
// Pure: backlog, bytes taken and time come in as values. The connection keeps the line of those who wait.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe {

using nanos = std::chrono::nanoseconds;

class flow_gate {
public:
  static constexpr int64_t soft_high = 1024 * 1024;
  static constexpr int64_t soft_low = 256 * 1024;
  static constexpr nanos soft_hold = std::chrono::milliseconds(2);
  /// Bytes a second; less where max_pending is small, so that it lasts for a second at least.
  static constexpr int64_t least_pace = 512 * 1024;
  /// How often a consumer is looked at while others wait for it.
  static constexpr nanos look_every = std::chrono::milliseconds(5);
  /// How long a consumer that is held itself may take nothing before it counts as part of a circle.
  static constexpr nanos circle_after = std::chrono::milliseconds(100);
  /// What one producer adds before it can be held again: about one read.
  static constexpr int64_t share = 128 * 1024;

  explicit flow_gate(int64_t max_pending)
      : max_pending_(max_pending),
        mark_(max_pending / 4 * 3),
        high_(std::min(soft_high, max_pending / 4)),
        low_(std::min(soft_low, max_pending / 8)),
        limit_(high_) {}

  /// Below this nothing needs to be decided; the one comparison of the hot path.
  int64_t quick_limit() const { return high_; }
  int64_t max_pending() const { return max_pending_; }
  bool beyond_mark(int64_t pending) const { return pending > mark_; }
  bool lagging() const { return lagging_; }

  /// Whether a producer has to wait that has just made the backlog `pending`.
  bool holds(int64_t pending) const { return pending > limit_; }
  /// The first hold ran out and the backlog is still there.
  void on_hold_expired() {
    if (!std::exchange(lagging_, true)) limit_ = mark_;
  }

  /// While producers wait. `taken`: all bytes that the consumer has taken so far.
  void look(int64_t taken, nanos now) {
    const nanos since = now - looked_at_;
    if (since > circle_after) {  // nobody waited meanwhile
      moved_at_ = now;
    } else {
      const int64_t due = std::chrono::duration_cast<std::chrono::microseconds>(since).count() * pace() / 1'000'000;
      behind_ = std::max<int64_t>(behind_ + due - (taken - taken_), 0);
      missed_ += due;
    }
    if (taken != taken_) {
      moved_at_ = now;
      missed_ = 0;
    }
    taken_ = taken;
    looked_at_ = now;
    const bool circle = held_by_ > 0 && now - moved_at_ >= circle_after;
    if (lagging_) limit_ = mark_ + (circle ? spare() : std::min(behind_, spare()));
  }

  /// How many of `waiting` producers go on now: those that came first.
  size_t release(size_t waiting, int64_t pending) {
    if (pending <= max_pending_) overrun_ = 0;
    if (pending <= low_) {
      lagging_ = false;
      limit_ = high_;
      behind_ = missed_ = 0;
      return waiting;
    }
    if (!lagging_ || pending >= limit_) return 0;
    return std::min(waiting, static_cast<size_t>((limit_ - pending) / share) + 1);
  }

  /// Whether the consumer has to go. `copied`: of `pending`, what is not shared with others.
  bool overflows(int64_t pending, int64_t copied) const {
    const int64_t slack = std::max(2 * max_pending_, least_slack);
    return pending > max_pending_
           && (missed_ >= spare() || copied > max_pending_ + slack
               || std::min(overrun_, pending - max_pending_) > remote_slack);
  }
  /// A producer at another server has added `bytes`. It may ignore holds, so its shared bytes are bounded too.
  void on_remote(int64_t bytes, int64_t pending) {
    if (pending > max_pending_) overrun_ += bytes;
  }

  // -- the connection as a producer: consumers that hold it ------------------------------------------

  void hold() { ++held_by_; }
  bool held() const { return held_by_ > 0; }
  /// Whether that was the last one.
  bool let_go() { return held_by_ > 0 && --held_by_ == 0; }

private:
  /// What producers may add before they hear that they have to wait.
  static constexpr int64_t least_slack = 16 * 1024 * 1024;
  /// The same for other servers: each may have a route's whole backlog under way.
  static constexpr int64_t remote_slack = 256 * 1024 * 1024;

  int64_t spare() const { return max_pending_ - mark_; }
  int64_t pace() const { return std::min(least_pace, spare()); }

  int64_t max_pending_, mark_, high_, low_;
  int64_t limit_;                     // of the backlog, for producers to go on
  int64_t taken_ = 0;                 // when it was looked at last
  int64_t behind_ = 0;                // what it took less than `least_pace`
  int64_t missed_ = 0;                // the same, since it last took anything
  int64_t overrun_ = 0;               // what other servers added beyond max_pending
  nanos looked_at_{}, moved_at_{};
  uint32_t held_by_ = 0;
  bool lagging_ = false;
};

} // namespace troupe
