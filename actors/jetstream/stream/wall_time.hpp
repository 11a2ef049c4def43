// Deadlines in nanoseconds since 1970. Clients choose the durations, so sums saturate.
#pragma once

#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

inline constexpr std::int64_t never = INT64_MAX;

inline std::int64_t later_by(std::int64_t time, std::chrono::nanoseconds span) {
  std::int64_t sum = 0;
  if (!__builtin_add_overflow(time, span.count(), &sum)) return sum;
  return span.count() > 0 ? never : INT64_MIN;
}

} // namespace troupe::jetstream
