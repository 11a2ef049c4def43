// How a connection's backlog paces its producers, and when the connection is closed instead.
//
// - From `soft_high` on producers are held until the backlog has drained to `soft_low`, for 2 ms at most: a consumer that
//   keeps up gets short queues, which stay in the caches.
// - A consumer that has not drained by then lags. Its producers go on up to the mark, three quarters of max_pending.
// - Beyond the mark producers are put in line and go on as room appears. Hurried ones do not wait that long: once they have
//   forced a quarter of max_pending more on the consumer than it took, a backlog beyond max_pending closes it.
//
// For producers that do wait, a consumer that takes less than `least_pace` gets more room the longer it does so, up to
// max_pending. A backlog beyond that closes it only when it has taken nothing for as long as that room lasts, so no producer
// waits for ever for a dead one. The same room is there at once when the consumer is held itself and takes nothing: it may be
// a client that writes first and reads later, in a circle of such clients.
//
// Pure: backlog, bytes taken and time come in as values. `reader_pacing` keeps the line.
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
        limit_(std::min(soft_high, max_pending / 4)),
        high_(static_cast<int32_t>(limit_)) {}

  /// Below this nothing needs to be decided; the one comparison of the hot path.
  int64_t quick_limit() const { return high_; }
  int64_t max_pending() const { return max_pending_; }
  bool beyond_mark(int64_t pending) const { return pending > mark(); }
  bool lagging() const { return lagging_; }

  /// Whether a producer has to wait that has just made the backlog `pending`.
  bool holds(int64_t pending) const { return pending > limit_; }
  /// The first hold ran out and the backlog is still there.
  void on_hold_expired() {
    if (!std::exchange(lagging_, true)) limit_ = mark();
  }

  /// While producers wait. `taken`: all bytes that the consumer has taken so far. `is_held`: it waits as a producer.
  void look(int64_t taken, bool is_held, nanos now) {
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
    hurried_ = std::max<int64_t>(hurried_ - (taken - taken_), 0);
    forced_ = std::max<int64_t>(forced_ - (taken - taken_), 0);
    taken_ = taken;
    looked_at_ = now;
    const bool circle = is_held && now - moved_at_ >= circle_after;
    if (lagging_) limit_ = mark() + (circle ? spare() : std::min(behind_, spare()));
  }

  /// How many of `waiting` producers go on now: those that came first.
  size_t release(size_t waiting, int64_t pending) {
    if (pending <= max_pending_) overrun_ = 0;
    if (!beyond_mark(pending)) hurried_ = forced_ = 0;
    if (pending <= std::min(soft_low, max_pending_ / 8)) {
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
           && (missed_ >= spare() || forced_ > spare() || hurried_ > spare() + least_slack
               || copied > max_pending_ + slack
               || std::min(overrun_, pending - max_pending_) > remote_slack);
  }
  /// A producer at another server has added `bytes`. It may ignore holds, so its shared bytes are bounded too.
  void on_remote(int64_t bytes, int64_t pending) {
    if (pending > max_pending_) overrun_ += bytes;
  }
  /// A hurried producer has added `bytes`. `forced`: after it has waited as long as it will.
  void on_hurried(int64_t bytes, bool forced, int64_t pending) {
    if (!beyond_mark(pending)) return;
    hurried_ += bytes;
    if (forced) forced_ += bytes;
  }
  /// Hurried producers alone send more than the consumer takes.
  bool is_crowded() const { return hurried_ > std::min(share, spare() / 8); }

private:
  /// What producers may add before they hear that they have to wait.
  static constexpr int64_t least_slack = 16 * 1024 * 1024;
  /// The same for other servers: each may have a route's whole backlog under way.
  static constexpr int64_t remote_slack = 256 * 1024 * 1024;

  int64_t mark() const { return max_pending_ / 4 * 3; }
  int64_t spare() const { return max_pending_ - mark(); }
  int64_t pace() const { return std::min(least_pace, spare()); }

  int64_t max_pending_;
  int64_t limit_;                     // of the backlog, for producers to go on
  int64_t taken_ = 0;                 // when it was looked at last
  int64_t behind_ = 0;                // what it took less than `least_pace`
  int64_t missed_ = 0;                // the same, since it last took anything
  int64_t overrun_ = 0;               // what other servers added beyond max_pending
  int64_t hurried_ = 0, forced_ = 0;  // what such producers added beyond the mark, less what it took
  nanos looked_at_{}, moved_at_{};
  int32_t high_;
  bool lagging_ = false;
};

} // namespace troupe
