// Bytes as hexadecimal text, for digests and ids. Pure.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Returns two lower-case digits for each byte.
std::string hex_text(std::string_view bytes);

/// Returns the value of a hexadecimal digit of either case, or -1 for another character.
constexpr int hex_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

/// Returns whether two hexadecimal digits follow each %, as a URL requires.
constexpr bool has_whole_escapes(std::string_view text) {
  for (size_t at = text.find('%'); at != text.npos; at = text.find('%', at + 1))
    if (at + 2 >= text.size() || hex_value(text[at + 1]) < 0 || hex_value(text[at + 2]) < 0)
      return false;
  return true;
}

} // namespace troupe
