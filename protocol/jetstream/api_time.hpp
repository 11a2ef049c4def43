// A time in JetStream's documents: Go's time.Time, which knows the years 1 to 9999 and the zone it
// was written in.
//
// Pure. Errors: `malformed`, with the text of the Go server.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe {

struct api_time {
  /// Since 1970. The default is Go's zero time, 0001-01-01T00:00:00Z: a time that was never set.
  int64_t seconds = -62135596800;
  uint32_t nanoseconds = 0;
  /// East of UTC: only how the time is written.
  int32_t zone_seconds = 0;

  static api_time at(int64_t unix_ns);

  bool is_zero() const { return seconds == api_time{}.seconds && nanoseconds == 0; }
  /// Nanoseconds since 1970; times before 1678 and after 2262 give the earliest and the latest
  /// number.
  int64_t unix_ns() const;
  /// The same time, written in UTC.
  api_time utc() const { return {seconds, nanoseconds, 0}; }

  bool operator==(const api_time&) const = default;
};

/// Which of two times comes first, in whatever zones they are written.
std::strong_ordering compare_instants(const api_time& a, const api_time& b);

/// RFC 3339 with as many decimals as needed: "2026-01-02T15:04:05.12Z",
/// "2026-01-02T15:04:05+02:00".
std::string to_text(const api_time& time);
void append_text(std::string& out, const api_time& time);
result<api_time> parse_api_time(std::string_view rfc3339);

} // namespace troupe
