#include "config/odd_characters.hpp"

#include "protocol/client/go_quote.hpp"
#include "protocol/utf8.hpp"

#include <algorithm>
#include <format>
#include <iterator>

namespace troupe::config {

namespace {

struct named_range {
  char32_t first;
  char32_t last;
  odd kind;
  const char* name;
};

constexpr named_range odd_ranges[] = {
    {0xA0, 0xA0, odd::invisible, "a no-break space"},
    {0xAD, 0xAD, odd::invisible, "a soft hyphen"},
    {0x300, 0x36F, odd::typographic_too, "an accent apart from its letter"},
    {0x2000, 0x200A, odd::invisible, "a typographic space"},
    {0x200B, 0x200D, odd::invisible, "an invisible character"},
    {0x200E, 0x200F, odd::invisible, "an invisible mark of direction"},
    {0x2010, 0x2015, odd::typographic_too, "a typographic dash"},
    {0x2018, 0x201F, odd::typographic_too, "a typographic quote"},
    {0x2026, 0x2026, odd::typographic_too, "three dots in one character"},
    {0x202A, 0x202E, odd::invisible, "an invisible mark of direction"},
    {0x202F, 0x202F, odd::invisible, "a no-break space"},
    {0x205F, 0x205F, odd::invisible, "a typographic space"},
    {0x2060, 0x206F, odd::invisible, "an invisible character"},
    {0x2212, 0x2212, odd::typographic_too, "a typographic minus"},
    {0x3000, 0x3000, odd::invisible, "a wide space"},
    {0xFEFF, 0xFEFF, odd::invisible, "a byte order mark"},
    {0xFF01, 0xFF5E, odd::typographic_too, "a wide letter"},
    {0xFFFD, 0xFFFD, odd::invisible, "a character that was lost in another encoding"},
};

const char* name_of(char32_t rune, odd which) {
  constexpr char32_t first_c1 = 0x7F, last_c1 = 0x9F;
  const bool line_or_tab = rune == '\n' || rune == '\r' || rune == '\t';
  if ((rune < ' ' && !line_or_tab) || (rune >= first_c1 && rune <= last_c1))
    return "a control character";
  for (const named_range& one : odd_ranges)
    if (rune >= one.first && rune <= one.last
        && (which == odd::typographic_too || one.kind == which))
      return one.name;
  return nullptr;
}

} // namespace

std::optional<std::string> find_odd_character(std::string_view text, odd which) {
  constexpr char32_t non_joiner = 0x200C, joiner = 0x200D;
  constexpr char32_t first_joined = 0x600; // scripts and pictures that need them
  bool may_join = false;
  while (!text.empty()) {
    const decoded_rune r = decode_rune(text);
    if (!r.valid)
      return std::format("a byte that is no UTF-8 (\\x{:02X})",
                         static_cast<unsigned char>(text.front()));
    const bool joins = may_join && (r.rune == non_joiner || r.rune == joiner);
    const char* name = joins ? nullptr : name_of(r.rune, which);
    if (name) return std::format("{} (U+{:04X})", name, uint32_t{r.rune});
    may_join = r.rune >= first_joined;
    text.remove_prefix(r.bytes);
  }
  return std::nullopt;
}

} // namespace troupe::config
