#include "protocol/jetstream/schedule_pattern.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

constexpr int64_t cron_second_ns = 1'000'000'000, cron_hour_s = 3600, cron_day_s = 86'400;
/// The field was "*": if neither day nor weekday was, one of the two is enough.
constexpr uint64_t cron_unrestricted = uint64_t{1} << 63;

struct cron_field {
  uint64_t low, high;
  std::string_view names; // three letters for each value
};
constexpr std::array<cron_field, 6> cron_fields{{{0, 59, ""},
                                                 {0, 59, ""},
                                                 {0, 23, ""},
                                                 {1, 31, ""},
                                                 {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                                 {0, 6, "sunmontuewedthufrisat"}}};

std::string_view spelled_as_cron(std::string_view text) {
  if (text == "@hourly") return "0 0 * * * *";
  if (text == "@daily" || text == "@midnight") return "0 0 0 * * *";
  if (text == "@weekly") return "0 0 0 * * sun";
  if (text == "@monthly") return "0 0 0 1 * *";
  if (text == "@yearly" || text == "@annually") return "0 0 0 1 jan *";
  return text;
}

std::optional<uint64_t> cron_value(std::string_view text, const cron_field& field) {
  for (size_t at = 0; at < field.names.size(); at += 3)
    if (same_ignoring_case(text, field.names.substr(at, 3))) return field.low + at / 3;
  return parse_exact_number(text);
}

/// "*", "5" or "1-5", each with or without "/step". 0 if it is none of them.
uint64_t cron_range(std::string_view text, const cron_field& field) {
  const bool has_step = text.find('/') != std::string_view::npos;
  std::string_view range = take_field(text, '/');
  const uint64_t step = has_step ? parse_exact_number(text).value_or(0) : 1;
  const bool is_all = range == "*" || range == "?";
  std::optional<uint64_t> low = field.low, high = field.high;
  if (!is_all) {
    const bool has_end = range.find('-') != std::string_view::npos;
    low = cron_value(take_field(range, '-'), field);
    if (has_end) high = cron_value(range, field);
    else if (!has_step) high = low;
  }
  if (step == 0 || !low || !high || *low < field.low || *high > field.high) return 0;
  uint64_t bits = is_all && step == 1 ? cron_unrestricted : 0;
  for (uint64_t n = *low; n <= *high; n += std::min<uint64_t>(step, 64))
    bits |= uint64_t{1} << n;
  return bits;
}

uint64_t cron_list(std::string_view text, const cron_field& field) {
  uint64_t bits = 0;
  while (!text.empty()) {
    const std::string_view item = take_field(text, ',');
    if (item.empty()) continue;
    const uint64_t more = cron_range(item, field);
    if (more == 0) return 0;
    bits |= more;
  }
  return bits;
}

std::chrono::sys_days cron_day(int64_t local_s) {
  return std::chrono::floor<std::chrono::days>(
      std::chrono::sys_seconds{std::chrono::seconds{local_s}});
}

int64_t seconds_into(int64_t unit, int64_t local_s) { return (local_s % unit + unit) % unit; }

} // namespace

std::optional<schedule_pattern> schedule_pattern::parse(std::string_view text) {
  schedule_pattern out;
  std::string_view argument = text;
  const std::string_view name = take_field(argument, ' ');
  if (name == "@at") {
    const auto time = parse_api_time(argument);
    if (!time) return std::nullopt;
    out.kind_ = kind::at;
    out.time_ = time->unix_ns();
    return out;
  }
  if (name == "@every") {
    out.kind_ = kind::every;
    out.time_ = parse_duration_text(argument).value_or(0);
    return out.time_ >= cron_second_ns ? std::optional{out} : std::nullopt;
  }
  text = trim_blanks(spelled_as_cron(text));
  for (size_t i = 0; i < cron_fields.size(); ++i) {
    const std::string_view list = text.substr(0, text.find_first_of(" \t"));
    out.fields_[i] = cron_list(list, cron_fields[i]);
    if (out.fields_[i] == 0) return std::nullopt;
    text = trim_blanks(text.substr(list.size()));
  }
  return text.empty() ? std::optional{out} : std::nullopt;
}

std::optional<int64_t> schedule_pattern::next(int64_t created, int64_t after,
                                              const utc_offset& zone) const {
  if (kind_ == kind::at) return time_;
  if (kind_ == kind::cron) return next_by_cron(after, zone);
  const int64_t start =
      (std::clamp<int64_t>(created, 0, INT64_MAX - cron_second_ns) + cron_second_ns / 2)
      / cron_second_ns * cron_second_ns;
  const int64_t previous = start + (std::max(after, start) - start) / time_ * time_;
  return previous + std::min(time_, INT64_MAX - previous);
}

int64_t schedule_pattern::mismatch(int64_t local_s) const {
  const auto has = [](uint64_t bits, int64_t n) { return (bits >> n & 1) != 0; };
  const auto& [seconds, minutes, hours, days, months, weekdays] = fields_;
  const std::chrono::year_month_day date{cron_day(local_s)};
  const bool day = has(days, unsigned{date.day()});
  const bool weekday = has(weekdays, std::chrono::weekday{cron_day(local_s)}.c_encoding());
  const bool needs_both = ((days | weekdays) & cron_unrestricted) != 0;
  if (!has(months, unsigned{date.month()}) || !(needs_both ? day && weekday : day || weekday))
    return cron_day_s;
  const int64_t of_day = seconds_into(cron_day_s, local_s);
  if (!has(hours, of_day / cron_hour_s)) return cron_hour_s;
  if (!has(minutes, of_day / 60 % 60)) return 60;
  return has(seconds, of_day % 60) ? 0 : 1;
}

std::optional<int64_t> schedule_pattern::next_by_cron(int64_t after, const utc_offset& zone) const {
  constexpr int64_t last_second = std::numeric_limits<int64_t>::max() / cron_second_ns;
  constexpr int64_t quarter_hour = cron_hour_s / 4;
  const auto local = [&zone](int64_t s) { return zone ? s + zone(s) : s; };
  const auto year = [](int64_t s) { return int{std::chrono::year_month_day{cron_day(s)}.year()}; };
  int64_t at = after / cron_second_ns + 1;
  for (const int last_year = year(at) + 5; at < last_second && year(at) <= last_year;) {
    const int64_t here = local(at), unit = mismatch(here);
    if (unit == 0) return at * cron_second_ns;
    int64_t step = unit - seconds_into(unit, here);
    // The clocks change within this step, which they do at a quarter of an hour.
    if (local(at + step) != here + step)
      step = std::min(step, quarter_hour - seconds_into(quarter_hour, here));
    at += step;
  }
  return std::nullopt;
}

} // namespace troupe
