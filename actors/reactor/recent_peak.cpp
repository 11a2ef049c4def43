#include "actors/reactor/recent_peak.hpp"

#include <algorithm>
#include <limits>

namespace troupe {

void recent_peak::record(std::chrono::nanoseconds took, std::chrono::nanoseconds now) {
  const int64_t number = now / period;
  peak_ = took;
  period_end_ = (number + 1) * period;
  const int64_t micros =
      std::clamp<int64_t>(std::chrono::ceil<std::chrono::microseconds>(took).count(), 0,
                          std::numeric_limits<uint32_t>::max());
  periods_[static_cast<uint64_t>(number) % periods_.size()].store(
      static_cast<uint64_t>(number) << 32U | static_cast<uint64_t>(micros),
      std::memory_order_relaxed);
}

std::chrono::nanoseconds recent_peak::longest(std::chrono::nanoseconds now) const {
  const int64_t oldest = (now - window) / period;
  uint32_t micros = 0;
  for (const std::atomic<uint64_t>& one : periods_) {
    const uint64_t packed = one.load(std::memory_order_relaxed);
    if (static_cast<int64_t>(packed >> 32U) >= oldest)
      micros = std::max(micros, static_cast<uint32_t>(packed));
  }
  return std::chrono::microseconds(micros);
}

} // namespace troupe
