// The bytes of batches that one reactor may have under way to another before its producers pause.
//
// A reactor takes all that waits for it in one turn, and a stored message costs far more
// than a forwarded one. So the limit follows the receiver's pace: it is what the receiver works
// off in `target_time`. After a pause it starts low again, since the next burst may cost more.
//
// Pure: times are arguments. One thread sends and one receives.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace troupe {

class alignas(64) batch_credit {
public:
  static constexpr int64_t least_bytes = int64_t{128} * 1024, most_bytes = int64_t{2048} * 1024;
  static constexpr std::chrono::nanoseconds target_time = std::chrono::milliseconds(4);
  static constexpr std::chrono::nanoseconds pause_time = std::chrono::milliseconds(20);

  /// The sender, before it sends a batch. True: pause the producers that filled it.
  bool on_sent(int64_t bytes, std::chrono::nanoseconds now) {
    if (now - sent_at_ > pause_time) limit_.store(least_bytes, std::memory_order_relaxed);
    sent_at_ = now;
    return in_flight_.fetch_add(bytes) + bytes > limit();
  }
  /// The sender, after it has paused a producer. True: resume it now; the receiver may not call.
  bool await_room() {
    is_awaited_.store(true);
    return has_room(in_flight_.load());
  }
  /// The receiver has worked batches off. True: tell the sender that its producers may go on.
  bool on_taken(int64_t bytes, std::chrono::nanoseconds took) {
    const int64_t at_this_pace = bytes * target_time.count() / std::max<int64_t>(took.count(), 1);
    const int64_t before = limit();
    if (at_this_pace > before || took >= least_telling_time)
      limit_.store(std::clamp(at_this_pace, least_bytes, std::min(before + bytes, most_bytes)),
                   std::memory_order_relaxed);
    return has_room(in_flight_.fetch_sub(bytes) - bytes) && is_awaited_.load()
           && is_awaited_.exchange(false);
  }

  /// The receiver is slow, or has not shown its pace since the last pause.
  bool is_low() const { return limit() < 2 * least_bytes; }
  int64_t in_flight() const { return in_flight_.load(); }
  int64_t limit() const { return limit_.load(std::memory_order_relaxed); }

private:
  /// The time of a shorter batch is mostly overhead, and lowers no limit.
  static constexpr std::chrono::nanoseconds least_telling_time = std::chrono::microseconds(100);

  bool has_room(int64_t in_flight) const { return in_flight <= limit() / 4; }

  std::atomic<int64_t> in_flight_{0}, limit_{least_bytes};
  std::atomic<bool> is_awaited_{false};
  std::chrono::nanoseconds sent_at_{}; // the sender's
};

} // namespace troupe
