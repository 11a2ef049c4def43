// PINGs of a link: when to send one, and when the other end has been silent for too many.
//
// Pure. On a slow line a PING or its PONG waits behind messages, so any input counts as an answer.
// The receiving end sends PINGs however busy it is: they are the only input of the sending end.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::links {

class heartbeat_core {
public:
  using nanos = std::chrono::nanoseconds;
  enum class step : uint8_t { wait, ping, stale };

  heartbeat_core(nanos interval, int64_t max_unanswered)
      : interval_(interval), max_unanswered_(max_unanswered) {}

  /// The first PING comes after a second, plus `jitter`.
  void begin(nanos jitter, nanos now) {
    next_ = now + std::min<nanos>(interval_, std::chrono::seconds(1)) + jitter;
  }
  /// Bytes have arrived, or the other end has taken some of a backlog.
  void on_input() { heard_ = true; }
  void on_pong(nanos now) {
    heard_ = true;
    round_trip_ = std::max(now - sent_, nanos(1));
  }
  /// One was sent for another reason.
  void on_ping_sent(nanos now) { sent_ = now; }

  /// While the other end is suspected, a second without input makes the link stale.
  void set_suspected(bool is_suspected, nanos now) {
    if (std::exchange(is_suspected_, is_suspected) == is_suspected) return;
    unanswered_ = 0;
    next_ = is_suspected ? now : now + interval_;
  }

  nanos deadline() const { return next_; }
  step on_deadline(nanos now) {
    if (now < next_) return step::wait;
    next_ = now + (is_suspected_ ? std::min(interval_, suspect_interval) : interval_);
    if (std::exchange(heard_, false)) unanswered_ = 0;
    if (unanswered_ == (is_suspected_ ? max_unanswered_of_suspect : max_unanswered_))
      return step::stale;
    ++unanswered_;
    sent_ = now;
    return step::ping;
  }
  /// Zero: not known yet.
  nanos round_trip() const { return round_trip_; }

private:
  static constexpr nanos suspect_interval = std::chrono::milliseconds(500);
  static constexpr int64_t max_unanswered_of_suspect = 2;

  nanos interval_;
  int64_t max_unanswered_;
  int64_t unanswered_ = 0;
  bool heard_ = false; // since the last deadline
  bool is_suspected_ = false;
  nanos next_ = nanos::max(), sent_{}, round_trip_{};
};

} // namespace troupe::links
