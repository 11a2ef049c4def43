// Small questions about ASCII text that several grammars ask.
//
// Pure. Views into the argument.
#pragma once

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>

namespace troupe {

inline constexpr std::string_view crlf = "\r\n";

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

/// ASCII letters alone; other bytes stay.
inline std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c | 0x20);
  return out;
}

/// Whether two texts differ in nothing but the case of ASCII letters.
inline bool same_ignoring_case(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c; };
  return a.size() == b.size()
         && std::equal(a.begin(), a.end(), b.begin(),
                       [&](char x, char y) { return lower(x) == lower(y); });
}

/// As a URL spells a name or a password: %XX is a byte, any other % is one.
inline std::string percent_decoded(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    unsigned byte = 0;
    const char* const digits = text.data() + i + 1;
    if (text[i] == '%' && text.size() - i > 2
        && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      out += static_cast<char>(byte);
      i += 2;
    } else {
      out += text[i];
    }
  }
  return out;
}

inline constexpr std::string_view upper_hex_digits = "0123456789ABCDEF";

/// Appends `mark` and the two hex digits of `c`.
inline void append_hex_escape(std::string& out, char mark, char c) {
  const auto byte = static_cast<unsigned char>(c);
  out += {mark, upper_hex_digits[byte >> 4], upper_hex_digits[byte & 15]};
}

/// The reverse of `percent_decoded`, for % and the bytes that `needs_escape`.
template <class Predicate>
std::string percent_encoded(std::string_view text, Predicate needs_escape) {
  std::string out;
  for (const char c : text) {
    if (c == '%' || needs_escape(c)) append_hex_escape(out, '%', c);
    else out += c;
  }
  return out;
}

/// Escapes all but the unreserved characters of RFC 3986, for a value in a query or a form.
inline std::string query_escaped(std::string_view text) {
  return percent_encoded(text, [](char c) {
    return !is_letter(c) && !is_digit(c) && c != '-' && c != '.' && c != '_' && c != '~';
  });
}

/// Without these characters at both ends.
constexpr std::string_view trim(std::string_view text, std::string_view what) {
  text.remove_prefix(std::min(text.find_first_not_of(what), text.size()));
  return text.substr(0, text.find_last_not_of(what) + 1);
}

/// Without the blanks and tabs at both ends.
constexpr std::string_view trim_blanks(std::string_view text) { return trim(text, " \t"); }

} // namespace troupe
