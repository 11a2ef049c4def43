// The wall time from which a pending message's ack wait counts.
//
// After a restart or a failover it may lie in the future for two reasons: a NAK has asked for a
// delay, or the clock that stored it was ahead. The stored format has no flag, so the time itself
// tells: that of a delivery is a whole number of ticks. Whole seconds do not count, since imports
// from nats-server have no other times.
//
// Pure.
#pragma once

#include <cstdint>

namespace troupe::jetstream {

inline constexpr std::int64_t wait_tick_ns = 100'000, wait_ticks_per_second = 10'000;

constexpr bool is_undelayed_start(std::int64_t time) {
  return time % wait_tick_ns == 0 && time / wait_tick_ns % wait_ticks_per_second != 0;
}

/// For a wait that begins now; up to two ticks later.
constexpr std::int64_t undelayed_start(std::int64_t now) {
  if (now % wait_tick_ns == 0) return now;
  const std::int64_t next = now - now % wait_tick_ns + wait_tick_ns;
  return is_undelayed_start(next) ? next : next + wait_tick_ns;
}

constexpr std::int64_t delayed_start(std::int64_t time) {
  return is_undelayed_start(time) ? time - 1 : time;
}

} // namespace troupe::jetstream
