// Integers from text, as std::from_chars reads them: no blanks, no plus sign, no prefix. Pure.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace troupe {

/// Returns the number that is all of `text`, or nothing if there is none or it does not fit.
template <std::integral T>
std::optional<T> parse_number(std::string_view text, int base = 10) {
  T number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, failure] = std::from_chars(text.data(), end, number, base);
  if (failure != std::errc{} || stop != end) return std::nullopt;
  return number;
}

/// Returns the number at the front of `text`, or nothing if there is none or it does not fit.
template <std::integral T>
std::optional<T> leading_number(std::string_view text, int base = 10) {
  T number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number, base).ec != std::errc{})
    return std::nullopt;
  return number;
}

} // namespace troupe
