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

/// How the bytes of a text file are to be read.
enum class text_encoding : uint8_t { utf8, utf16_le, utf16_be, utf32 };
struct encoded_text {
  text_encoding encoding = text_encoding::utf8;
  std::string_view body; // without the byte order mark
};

/// Tells by the byte order mark; UTF-16 without one by the zeros beside the first two letters.
encoded_text detect_encoding(std::string_view bytes);

/// A text file as UTF-8 without a byte order mark, as Windows and its editors save it: with that
/// mark, or as UTF-16. An error's context says what is wrong with the encoding. Bytes of a file
/// without a mark stay as they are.
result<std::string> utf8_of_file(std::string_view bytes);

} // namespace troupe
