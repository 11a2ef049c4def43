#include "protocol/jetstream/api_time.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <format>
#include <limits>

#include "protocol/decimal.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr int64_t ns_per_second = 1'000'000'000;
constexpr size_t max_time_excerpt = 256;

/// As Go's package time quotes what it could not read.
std::string quoted_time(std::string_view text) {
  std::string out = "\"";
  for (const char c : text.substr(0, max_time_excerpt)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte >= 0x80) {
      out += std::format("\\x{:02x}", byte);
    } else {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
  }
  return out + '"';
}

/// Reads the layout of RFC 3339 element by element, as Go's time.Parse does.
class time_reader {
public:
  explicit time_reader(std::string_view text) : text_(text), rest_(text) {}

  result<api_time> read() {
    const bool read = date() && text("T") && clock() && zone() && end();
    if (!read) return error{errc::malformed, "parsing time " + quoted_time(text_) + fault_};
    const std::chrono::year_month_day day{std::chrono::year{year_},
                                          std::chrono::month{static_cast<unsigned>(month_)},
                                          std::chrono::day{static_cast<unsigned>(day_)}};
    const int64_t days = std::chrono::sys_days{day}.time_since_epoch().count();
    return api_time{days * 86'400 + hour_ * 3600 + minute_ * 60 + second_ - zone_, nanoseconds_,
                    zone_};
  }

private:
  bool wrong(std::string_view at, std::string_view element) {
    fault_ = " as \"2006-01-02T15:04:05Z07:00\": cannot parse " + quoted_time(at) + " as "
             + quoted_time(element);
    return false;
  }
  bool out_of_range(std::string_view what) {
    fault_ = ": " + std::string{what} + " out of range";
    return false;
  }
  bool digit_at(size_t i) const { return i < rest_.size() && is_digit(rest_[i]); }

  bool text(std::string_view expected) {
    if (!rest_.starts_with(expected)) return wrong(rest_, expected);
    rest_.remove_prefix(expected.size());
    return true;
  }

  /// Two digits, or only one where Go is content with it.
  bool number(int& out, std::string_view element, bool one_is_enough = false) {
    if (!digit_at(0) || (!digit_at(1) && !one_is_enough)) return wrong(rest_, element);
    const size_t digits = digit_at(1) ? 2 : 1;
    out = 0;
    for (const char c : rest_.substr(0, digits))
      out = out * 10 + (c - '0');
    rest_.remove_prefix(digits);
    return true;
  }

  bool date() {
    constexpr size_t year_digits = 4;
    for (size_t i = 0; i < year_digits; ++i) {
      if (!digit_at(i)) return wrong(rest_, "2006");
      year_ = year_ * 10 + (rest_[i] - '0');
    }
    rest_.remove_prefix(year_digits);
    if (!text("-") || !number(month_, "01")) return false;
    if (month_ < 1 || month_ > 12) return out_of_range("month");
    return text("-") && number(day_, "02");
  }

  bool clock() {
    if (!number(hour_, "15", true)) return false;
    if (hour_ > 23) return out_of_range("hour");
    if (!text(":") || !number(minute_, "04")) return false;
    if (minute_ > 59) return out_of_range("minute");
    if (!text(":") || !number(second_, "05")) return false;
    if (second_ > 59) return out_of_range("second");
    const bool fraction = (rest_.starts_with('.') || rest_.starts_with(',')) && digit_at(1);
    if (!fraction) return true;
    rest_.remove_prefix(1);
    for (int64_t unit = ns_per_second / 10; digit_at(0); unit /= 10) {
      nanoseconds_ += static_cast<uint32_t>(unit * (rest_.front() - '0'));
      rest_.remove_prefix(1);
    }
    return true;
  }

  bool zone() {
    constexpr std::string_view element = "Z07:00";
    const std::string_view whole = rest_;
    if (rest_.starts_with('Z')) return text("Z");
    if (rest_.size() < element.size() || rest_[3] != ':') return wrong(whole, element);
    const char sign = rest_.front();
    rest_.remove_prefix(1);
    int hours = 0;
    int minutes = 0;
    const bool read = number(hours, element) && text(":") && number(minutes, element);
    if (!read || (sign != '+' && sign != '-')) return wrong(whole, element);
    if (hours > 23) return out_of_range("time zone offset hour");
    if (minutes > 59) return out_of_range("time zone offset minute");
    zone_ = (hours * 60 + minutes) * 60 * (sign == '-' ? -1 : 1);
    return true;
  }

  bool end() {
    if (!rest_.empty()) {
      fault_ = ": extra text: " + quoted_time(rest_);
      return false;
    }
    const std::chrono::year_month_day_last last{
        std::chrono::year{year_},
        std::chrono::month_day_last{std::chrono::month{static_cast<unsigned>(month_)}}};
    if (day_ < 1 || day_ > static_cast<int>(static_cast<unsigned>(last.day())))
      return out_of_range("day");
    return true;
  }

  std::string_view text_;
  std::string_view rest_;
  std::string fault_;
  int year_ = 0, month_ = 0, day_ = 0, hour_ = 0, minute_ = 0, second_ = 0;
  uint32_t nanoseconds_ = 0;
  int32_t zone_ = 0;
};

} // namespace

api_time api_time::at(int64_t unix_ns) {
  int64_t seconds = unix_ns / ns_per_second;
  int64_t rest = unix_ns % ns_per_second;
  if (rest < 0) {
    rest += ns_per_second;
    --seconds;
  }
  return {seconds, static_cast<uint32_t>(rest), 0};
}

int64_t api_time::unix_ns() const {
  int64_t ns = 0;
  const bool fits = !__builtin_mul_overflow(seconds, ns_per_second, &ns)
                    && !__builtin_add_overflow(ns, static_cast<int64_t>(nanoseconds), &ns);
  if (fits) return ns;
  return seconds < 0 ? std::numeric_limits<int64_t>::min() : std::numeric_limits<int64_t>::max();
}

std::strong_ordering compare_instants(const api_time& a, const api_time& b) {
  const auto order = a.seconds <=> b.seconds;
  return order == 0 ? a.nanoseconds <=> b.nanoseconds : order;
}

std::string to_text(const api_time& time) {
  std::string out;
  append_text(out, time);
  return out;
}

void append_text(std::string& out, const api_time& time) {
  constexpr int64_t seconds_per_day = 86'400;
  const int64_t local = time.seconds + time.zone_seconds;
  const int64_t day = local / seconds_per_day - (local % seconds_per_day < 0 ? 1 : 0);
  const int64_t of_day = local - day * seconds_per_day;
  const std::chrono::year_month_day date{std::chrono::sys_days{std::chrono::days{day}}};
  const auto put = [&out](int64_t number, size_t width, std::string_view then) {
    char digits[max_decimal_bytes];
    const size_t size = write_decimal(digits, static_cast<uint64_t>(std::abs(number)));
    if (number < 0) out += '-';
    if (size < width) out.append(width - size, '0');
    out.append(digits, size).append(then);
  };
  put(int{date.year()}, 4, "-");
  put(unsigned{date.month()}, 2, "-");
  put(unsigned{date.day()}, 2, "T");
  put(of_day / 3600, 2, ":");
  put(of_day / 60 % 60, 2, ":");
  put(of_day % 60, 2, time.nanoseconds != 0 ? "." : "");
  if (time.nanoseconds != 0) {
    put(time.nanoseconds, 9, "");
    out.erase(out.find_last_not_of('0') + 1);
  }
  if (time.zone_seconds == 0) return out.push_back('Z');
  const int minutes = std::abs(time.zone_seconds) / 60;
  out += time.zone_seconds < 0 ? '-' : '+';
  put(minutes / 60, 2, ":");
  put(minutes % 60, 2, "");
}

result<api_time> parse_api_time(std::string_view rfc3339) { return time_reader{rfc3339}.read(); }

} // namespace troupe
