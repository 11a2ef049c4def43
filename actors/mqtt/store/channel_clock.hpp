// A channel's steady clock as its store can tell it, so that a request's age includes the time that
// it has spent on a stalled link. Times are milliseconds. Pure.
//
// The fastest parcel of the last two round trips counts as instant. The parcels of a stall complete
// at most one round trip, and a step or drift of either clock is forgotten after two.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::mqtt {

class channel_clock {
public:
  /// Takes the `sent_ms` of a parcel that is read at `now_ms`, by the store's clock.
  void on_parcel(int64_t sent_ms, int64_t now_ms) {
    lag_ms_ = std::min(lag_ms_, minus(now_ms, sent_ms));
  }
  /// The channel has heard an answer that was sent since the last call.
  void on_round_trip() { earlier_lag_ms_ = std::exchange(lag_ms_, INT64_MAX); }
  /// Returns the least time that has passed since the channel's clock showed `since_ms`. Only
  /// after a parcel.
  int64_t age_ms(int64_t since_ms, int64_t now_ms) const {
    return minus(minus(now_ms, std::min(lag_ms_, earlier_lag_ms_)), since_ms);
  }

private:
  /// Wraps, since a peer may name any time.
  static int64_t minus(int64_t a, int64_t b) {
    return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
  }

  int64_t lag_ms_ = INT64_MAX, earlier_lag_ms_ = INT64_MAX; // the least, in each round trip
};

} // namespace troupe::mqtt
