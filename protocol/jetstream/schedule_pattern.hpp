// The value of `Nats-Schedule`: "@at <RFC 3339>", "@every <duration>", six fields of cron (second,
// minute, hour, day, month, weekday) or a name such as "@daily".
//
// Pure. Times are nanoseconds since 1970.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace troupe {

/// Seconds east of UTC at a second since 1970. Empty: UTC.
using utc_offset = std::function<int64_t(int64_t unix_s)>;

class schedule_pattern {
public:
  static std::optional<schedule_pattern> parse(std::string_view text);

  bool repeats() const { return kind_ != kind::at; }
  bool takes_zone() const { return kind_ == kind::cron; }

  /// The first occurrence later than `after`; for "@at" its time, even if that has passed.
  /// Intervals count from `created`, rounded to a second. Nothing if cron has none within five more
  /// years.
  std::optional<int64_t> next(int64_t created, int64_t after, const utc_offset& zone) const;

private:
  enum class kind : uint8_t { at, every, cron };

  std::optional<int64_t> next_by_cron(int64_t after, const utc_offset& zone) const;
  /// The length in seconds of the largest unit of a local time that does not match; 0 if all do.
  int64_t mismatch(int64_t local_s) const;

  kind kind_ = kind::cron;
  int64_t time_ = 0;                 // or the interval
  std::array<uint64_t, 6> fields_{}; // a bit for each value that matches
};

} // namespace troupe
