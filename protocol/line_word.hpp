// Texts that become one word of a protocol line: subjects, replies, queue names, account names.
// A blank in such a text shifts the other words, and a line end starts an operation of its own.
//
// Pure. Parsers only yield words; every other text is checked before it reaches a connection.
#pragma once

#include <string>
#include <string_view>

#include "protocol/text_scan.hpp"

namespace troupe {

inline constexpr std::string_view word_separators = " \t\r\n";

bool has_word_separator(std::string_view text);

/// True for an empty text too: lines leave it out.
[[gnu::always_inline]] inline bool is_line_word(std::string_view text) {
  return text.empty() || !has_blank_or_control(text) || !has_word_separator(text);
}

/// For free text at the end of a line: its line ends become blanks.
void append_within_line(std::string& line, std::string_view text);

/// Why a line must not be written.
struct line_flaw {
  /// "subject", "reply", "queue", "account", "origin", "headers" or "length"; empty: no flaw.
  std::string_view part;
  std::string_view text;

  explicit operator bool() const { return !part.empty(); }
};

/// `text` with each separator replaced by its Unicode control picture, and the way back.
std::string to_line_word(std::string_view text);
std::string from_line_word(std::string_view word);

} // namespace troupe
