// UTF-8 as Go decodes it, where bytes that are none have to be told apart one by one; and what
// editors save instead of it.
//
// Pure. Decoding never fails: what is no UTF-8 is reported as such, byte for byte.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe {

inline constexpr char32_t replacement_rune = 0xFFFD;
inline constexpr std::string_view replacement_utf8 = "\xEF\xBF\xBD";

/// The halves of a pair in UTF-16.
constexpr bool is_high_surrogate(char32_t unit) { return unit >= 0xD800 && unit <= 0xDBFF; }
constexpr bool is_low_surrogate(char32_t unit) { return unit >= 0xDC00 && unit <= 0xDFFF; }

/// One decoded code point. An invalid byte gives `bytes` == 1 and `valid` == false.
struct decoded_rune {
  char32_t rune = replacement_rune;
  uint8_t bytes = 1;
  bool valid = false;
};

/// Decodes the code point at the front of `text`, which must not be empty. As Go: overlong forms,
/// surrogates and values over U+10FFFF are invalid.
decoded_rune decode_rune(std::string_view text);

/// `text` with each byte that is not part of valid UTF-8 replaced by U+FFFD.
std::string replace_invalid_utf8(std::string_view text);

/// Appends a code point, which must be one.
void append_rune(std::string& out, char32_t rune);

/// Removes the byte order mark of UTF-8 from the front, if it is there.
std::string_view without_utf8_mark(std::string_view bytes);

/// Returns whether a file begins as UTF-16 or UTF-32 does, so that an error can name that cause.
bool is_wide_text(std::string_view bytes);

/// Returns a text file as UTF-8 without a byte order mark. UTF-16 needs its mark; the other bytes
/// of a file stay as they are. An error says what is wrong with the encoding.
result<std::string> utf8_of_file(std::string_view bytes);

} // namespace troupe
