#include "actors/observe/units.hpp"

#include <format>
#include <iterator>

#include "protocol/time_text.hpp"

namespace troupe::observe {

std::string format_bytes(double bytes) {
  constexpr const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < std::size(units); ++unit)
    bytes /= 1024;
  return std::format("{:.{}f} {}", bytes, unit == 0 ? 0 : 1, units[unit]);
}

std::string format_span(std::chrono::nanoseconds span) {
  int64_t step = 1;
  while (span.count() / step >= 1000 && step < 1'000'000'000)
    step *= 10;
  const int64_t rest = span.count() % step;
  const bool rounds_up = rest * 2 >= step && span.count() <= INT64_MAX - step;
  return go_duration_text(span.count() - rest + (rounds_up ? step : 0));
}

std::string format_count(uint64_t count, std::string_view noun) {
  return std::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

} // namespace troupe::observe
