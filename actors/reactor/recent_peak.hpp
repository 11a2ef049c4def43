// The longest of the durations seen lately.
//
// Pure: the time is an argument. One writer, any readers.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace troupe {

class recent_peak {
public:
  /// A duration counts for at least `window`, and for less than `window + period`.
  static constexpr std::chrono::seconds window{30}, period{5};

  /// Two comparisons, unless `took` is the longest of its period.
  void add(std::chrono::nanoseconds took, std::chrono::nanoseconds now) {
    if (took > peak_ || now >= period_end_) [[unlikely]]
      record(took, now);
  }
  /// In whole microseconds, rounded up.
  std::chrono::nanoseconds longest(std::chrono::nanoseconds now) const;

private:
  void record(std::chrono::nanoseconds took, std::chrono::nanoseconds now);

  std::chrono::nanoseconds peak_{}, period_end_{}; // of the current period; the writer's
  /// A period's number in the high half and its peak in microseconds in the low half, so that a
  /// reader never pairs one period's number with another's peak.
  std::array<std::atomic<uint64_t>, (window / period) + 1> periods_{};
};

} // namespace troupe
