#include "protocol/jetstream/value_text.hpp"

#include <algorithm>

#include "protocol/number_text.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr uint64_t most_ns = uint64_t{1} << 63U; // of a negative duration

/// 0: there is no such unit.
uint64_t ns_of_unit(std::string_view unit) {
  if (unit == "ns") return 1;
  if (unit == "us" || unit == "\xC2\xB5s" || unit == "\xCE\xBCs") return 1'000;
  if (unit == "ms") return 1'000'000;
  if (unit == "s") return 1'000'000'000;
  if (unit == "m") return 60'000'000'000;
  return unit == "h" ? 3'600'000'000'000 : 0;
}

size_t count_digits(std::string_view text) {
  const auto end = std::find_if_not(text.begin(), text.end(), is_digit);
  return static_cast<size_t>(end - text.begin());
}

/// What digits after the point add, in units of `unit`. More of them than fit change nothing.
uint64_t fraction_of(std::string_view digits, uint64_t unit) {
  uint64_t n = 0;
  double scale = 1;
  for (const char c : digits) {
    if (n > (most_ns - 1) / 10) break;
    n = n * 10 + static_cast<uint64_t>(c - '0');
    scale *= 10;
  }
  return static_cast<uint64_t>(static_cast<double>(n) * (static_cast<double>(unit) / scale));
}

/// Takes a number with its unit from the front of `text`.
std::optional<uint64_t> take_part(std::string_view& text) {
  const std::string_view whole = text.substr(0, count_digits(text));
  text.remove_prefix(whole.size());
  std::string_view decimals;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    decimals = text.substr(0, count_digits(text));
    text.remove_prefix(decimals.size());
  }
  if (whole.empty() && decimals.empty()) return std::nullopt;
  const size_t unit_bytes = std::min(text.find_first_of(".0123456789"), text.size());
  const uint64_t unit = ns_of_unit(text.substr(0, unit_bytes));
  text.remove_prefix(unit_bytes);
  if (unit == 0) return std::nullopt;
  uint64_t n = 0;
  for (const char c : whole) {
    if (n > most_ns / 10) return std::nullopt;
    n = n * 10 + static_cast<uint64_t>(c - '0');
  }
  if (n > most_ns / unit) return std::nullopt;
  return n * unit + fraction_of(decimals, unit);
}

} // namespace

std::optional<int64_t> parse_duration_text(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return 0;
  if (text.empty()) return std::nullopt;
  uint64_t total = 0;
  while (!text.empty()) {
    const std::optional<uint64_t> part = take_part(text);
    if (!part || *part > most_ns) return std::nullopt;
    total += *part;
    if (total > most_ns) return std::nullopt;
  }
  if (negative) return static_cast<int64_t>(0 - total);
  if (total == most_ns) return std::nullopt;
  return static_cast<int64_t>(total);
}

uint64_t parse_sequence_text(std::string_view text) {
  if (text.empty() || !std::all_of(text.begin(), text.end(), is_digit)) return UINT64_MAX;
  uint64_t n = 0;
  for (const char c : text)
    n = n * 10 + static_cast<uint64_t>(c - '0');
  return n;
}

std::optional<uint64_t> parse_exact_number(std::string_view text) {
  return parse_number<uint64_t>(text);
}

} // namespace troupe
