// Finds the end of a JSON value, and says what is wrong with text that is none, in the words of
// Go's encoding/json.
//
// Pure, linear, without recursion. Answers to requests quote these words.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe {

/// As in Go: a value that is nested deeper is an error.
inline constexpr size_t max_json_depth = 10'000;

struct json_extent {
  enum class kind : unsigned char {
    value,
    nothing,    // blanks alone
    incomplete, // the text ends inside a value
    malformed,
  };
  kind what = kind::nothing;
  /// Of the value: its text. Of malformed text: `end` is the byte after the one that is wrong.
  size_t begin = 0;
  size_t end = 0;
  std::string fault; // "invalid character 'x' looking for beginning of value"
};

/// The first value in `text`. What follows it is not looked at.
json_extent find_json_value(std::string_view text);

/// The value if `text` consists of one, as Go's json.Unmarshal wants it; otherwise `fault` says
/// what is wrong.
json_extent find_whole_json_value(std::string_view text);

/// The place of the quote that closes the one at `at`; at least the size if there is none.
size_t end_of_json_string(std::string_view text, size_t at);

/// Whether the first byte that is no blank begins an object or an array.
bool looks_like_json_container(std::string_view text);

/// `text` between double quotes as Go's %q writes it, as far as it is ASCII; other letters stay.
/// Cut when very long.
std::string quoted_excerpt(std::string_view text);
/// The same without quotes and escapes.
std::string raw_excerpt(std::string_view text);

} // namespace troupe
