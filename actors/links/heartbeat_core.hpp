// PINGs of a link: when to send one, and when the other end has not answered too many.
//
// Pure. A link that hears something all the time is not asked, but once at its start: how long an
// answer takes is shown to operators.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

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
  void on_input(nanos now) { last_in_ = now; }
  void on_pong(nanos now) {
    unanswered_ = 0;
    round_trip_ = std::max(now - sent_, nanos(1));
  }
  /// One was sent for another reason.
  void on_ping_sent(nanos now) { sent_ = now; }

  nanos deadline() const { return next_; }
  step on_deadline(nanos now) {
    if (now < next_) return step::wait;
    next_ = now + interval_;
    if (now - last_in_ < interval_ && round_trip_ != nanos::zero()) return step::wait;
    if (unanswered_ == max_unanswered_) return step::stale;
    ++unanswered_;
    sent_ = now;
    return step::ping;
  }
  /// Zero: not known yet.
  nanos round_trip() const { return round_trip_; }

private:
  nanos interval_;
  int64_t max_unanswered_;
  int64_t unanswered_ = 0;
  nanos next_ = nanos::max(), last_in_{}, sent_{}, round_trip_{};
};

} // namespace troupe::links
