#include "protocol/client/go_quote.hpp"

#include <algorithm>
#include <format>

#include "protocol/client/escape.hpp"
#include "protocol/client/go_printable.hpp"
#include "protocol/utf8.hpp"

namespace troupe {
namespace {

void append_escaped(std::string& out, char32_t rune) {
  switch (rune) {
  case '"':
    out += "\\\"";
    return;
  case '\\':
    out += "\\\\";
    return;
  case '\a':
    out += "\\a";
    return;
  case '\b':
    out += "\\b";
    return;
  case '\f':
    out += "\\f";
    return;
  case '\n':
    out += "\\n";
    return;
  case '\r':
    out += "\\r";
    return;
  case '\t':
    out += "\\t";
    return;
  case '\v':
    out += "\\v";
    return;
  default:
    break;
  }
  const uint32_t number = rune;
  if (rune < ' ' || rune == 0x7F) out += std::format("\\x{:02x}", number);
  else if (rune < 0x10000) out += std::format("\\u{:04x}", number);
  else out += std::format("\\U{:08x}", number);
}

} // namespace

bool is_go_printable(char32_t rune) {
  if (rune < 0x80) return rune >= ' ' && rune < 0x7F;
  const auto after =
      std::upper_bound(detail::go_printable.begin(), detail::go_printable.end(), rune,
                       [](char32_t r, const detail::rune_range& range) { return r < range.first; });
  return after != detail::go_printable.begin() && rune <= std::prev(after)->last;
}

namespace {

/// Copies `text`, escaping what Go does not print, and what `also` names.
void append_printable(std::string& out, std::string_view text, std::string_view also) {
  while (!text.empty()) {
    const decoded_rune r = decode_rune(text);
    if (!r.valid) {
      out += std::format("\\x{:02x}", static_cast<unsigned char>(text.front()));
    } else if (!is_go_printable(r.rune) || (r.bytes == 1 && also.find(text.front()) != also.npos)) {
      append_escaped(out, r.rune);
    } else {
      out += text.substr(0, r.bytes);
    }
    text.remove_prefix(r.bytes);
  }
}

} // namespace

std::string go_quote(std::string_view text) {
  std::string out;
  out.reserve(text.size() + 2);
  out += '"';
  append_printable(out, text, "\"\\");
  out += '"';
  return out;
}

std::string escape_unprintable(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  append_printable(out, text, {});
  return out;
}

} // namespace troupe
