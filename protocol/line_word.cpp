#include "protocol/line_word.hpp"

#include <algorithm>

namespace troupe {
namespace {

/// U+2400 plus the character, in UTF-8.
std::string control_picture(char c) { return {'\xE2', '\x90', static_cast<char>(0x80 + c)}; }

} // namespace

bool has_word_separator(std::string_view text) {
  return text.find_first_of(word_separators) != std::string_view::npos;
}

void append_within_line(std::string& line, std::string_view text) {
  line += text;
  if (is_line_word(text)) return;
  const auto ends_line = [](char c) { return c == '\r' || c == '\n'; };
  std::replace_if(line.end() - std::ssize(text), line.end(), ends_line, ' ');
}

std::string to_line_word(std::string_view text) {
  std::string word;
  for (const char c : text) {
    if (word_separators.find(c) == std::string_view::npos) word += c;
    else word += control_picture(c);
  }
  return word;
}

std::string from_line_word(std::string_view word) {
  std::string text(word);
  for (const char c : word_separators) {
    const std::string picture = control_picture(c);
    for (size_t at = text.find(picture); at != std::string::npos; at = text.find(picture, at))
      text.replace(at, picture.size(), 1, c);
  }
  return text;
}

} // namespace troupe
