#include "protocol/json/syntax.hpp"

#include <algorithm>
#include <format>

#include "protocol/ascii_run.hpp"
#include "protocol/hex.hpp"
#include "protocol/text.hpp"
#include "protocol/utf8.hpp"

namespace troupe {
namespace {

constexpr size_t max_excerpt_bytes = 1024;

constexpr bool is_json_blank(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

/// A control character as Go escapes it.
void append_control(std::string& out, char c) {
  constexpr std::string_view controls = "\a\b\t\n\v\f\r";
  constexpr std::string_view letters = "abtnvfr";
  out += '\\';
  const size_t at = controls.find(c);
  if (at != std::string_view::npos) {
    out += letters[at];
  } else {
    out += std::format("x{:02x}", static_cast<unsigned char>(c));
  }
}

/// A byte in single quotes; Go takes it for the code point of that number.
std::string quoted_byte(char c) {
  constexpr unsigned char soft_hyphen = 0xAD;
  const auto byte = static_cast<unsigned char>(c);
  std::string out = "'";
  if (c == '\'' || c == '\\') {
    out += '\\';
    out += c;
  } else if (byte < ' ' || byte == 0x7F) {
    append_control(out, c);
  } else if (byte < 0x80) {
    out += c;
  } else if (byte <= 0xA0 || byte == soft_hyphen) {
    out += std::format("\\u00{:02x}", byte);
  } else {
    append_rune(out, byte);
  }
  return out + "'";
}

/// Walks over one value; what is open is a stack of brackets.
class value_finder {
public:
  explicit value_finder(std::string_view text) : text_(text) {}

  json_extent find() {
    skip_blanks();
    if (at_ == text_.size()) return {};
    found_.begin = at_;
    do {
      if (!step()) return found_;
      skip_blanks_inside();
    } while (next_ != expected::nothing);
    found_.what = json_extent::kind::value;
    found_.end = at_;
    return found_;
  }

private:
  enum class expected : unsigned char {
    value,
    value_or_end,
    key,
    key_or_end,
    colon,
    comma_or_end,
    nothing
  };

  void skip_blanks() {
    while (at_ < text_.size() && is_json_blank(text_[at_]))
      ++at_;
  }
  /// What follows the whole value is not part of it.
  void skip_blanks_inside() {
    if (next_ != expected::nothing) skip_blanks();
  }

  bool wrong(std::string_view context) {
    if (at_ >= text_.size()) return incomplete();
    found_.what = json_extent::kind::malformed;
    found_.end = at_ + 1;
    found_.fault = "invalid character " + quoted_byte(text_[at_]) + " ";
    found_.fault += context;
    return false;
  }

  bool incomplete() {
    found_.what = json_extent::kind::incomplete;
    found_.end = text_.size();
    return false;
  }

  void value_ended() { next_ = open_.empty() ? expected::nothing : expected::comma_or_end; }

  bool open(char bracket, expected next) {
    if (open_.size() == max_json_depth) return wrong("exceeded max depth");
    open_ += bracket;
    ++at_;
    next_ = next;
    return true;
  }
  bool close() {
    open_.pop_back();
    ++at_;
    value_ended();
    return true;
  }

  bool step() {
    if (at_ == text_.size()) return incomplete();
    const char c = text_[at_];
    switch (next_) {
    case expected::value_or_end:
      if (c == ']') return close();
      [[fallthrough]];
    case expected::value:
      return value(c);
    case expected::key_or_end:
      if (c == '}') return close();
      [[fallthrough]];
    case expected::key:
      if (c != '"') return wrong("looking for beginning of object key string");
      next_ = expected::colon;
      return string();
    case expected::colon:
      if (c != ':') return wrong("after object key");
      ++at_;
      next_ = expected::value;
      return true;
    default:
      return comma_or_end(c);
    }
  }

  bool comma_or_end(char c) {
    const bool object = open_.back() == '{';
    if (c == (object ? '}' : ']')) return close();
    if (c != ',') return wrong(object ? "after object key:value pair" : "after array element");
    ++at_;
    next_ = object ? expected::key : expected::value;
    return true;
  }

  bool value(char c) {
    switch (c) {
    case '{':
      return open(c, expected::key_or_end);
    case '[':
      return open(c, expected::value_or_end);
    case '"':
      value_ended();
      return string();
    case 't':
      return word("true");
    case 'f':
      return word("false");
    case 'n':
      return word("null");
    default:
      if (c != '-' && !is_digit(c)) return wrong("looking for beginning of value");
      return number();
    }
  }

  bool word(std::string_view whole) {
    for (const char c : whole) {
      if (at_ == text_.size() || text_[at_] != c) {
        return wrong("in literal " + std::string{whole} + " (expecting '" + c + "')");
      }
      ++at_;
    }
    value_ended();
    return true;
  }

  bool string() {
    for (at_ = end_of_ascii_run<'"', '\\'>(text_, at_ + 1); at_ < text_.size(); ++at_) {
      const char c = text_[at_];
      if (c == '"') {
        ++at_;
        return true;
      }
      if (static_cast<unsigned char>(c) < ' ') return wrong("in string literal");
      if (c == '\\' && !escape()) return false;
    }
    return incomplete();
  }

  /// Leaves the last byte of the escape to the caller.
  bool escape() {
    ++at_;
    if (at_ == text_.size()) return incomplete();
    if (text_[at_] != 'u') {
      return std::string_view{"bfnrt\\/\""}.find(text_[at_]) != std::string_view::npos
             || wrong("in string escape code");
    }
    for (int digit = 0; digit < 4; ++digit) {
      ++at_;
      if (at_ == text_.size() || hex_value(text_[at_]) < 0)
        return wrong("in \\u hexadecimal character escape");
    }
    return true;
  }

  bool digits(std::string_view context) {
    if (at_ == text_.size() || !is_digit(text_[at_])) return wrong(context);
    while (at_ < text_.size() && is_digit(text_[at_]))
      ++at_;
    return true;
  }
  bool take(std::string_view any) {
    if (at_ == text_.size() || any.find(text_[at_]) == std::string_view::npos) return false;
    ++at_;
    return true;
  }

  bool number() {
    take("-");
    // Nothing follows a leading zero but a fraction or an exponent.
    if (!take("0") && !digits("in numeric literal")) return false;
    if (take(".") && !digits("after decimal point in numeric literal")) return false;
    if (take("eE")) {
      take("+-");
      if (!digits("in exponent of numeric literal")) return false;
    }
    value_ended();
    return true;
  }

  std::string_view text_;
  size_t at_ = 0;
  std::string open_;
  expected next_ = expected::value;
  json_extent found_;
};

} // namespace

json_extent find_json_value(std::string_view text) { return value_finder{text}.find(); }

json_extent find_whole_json_value(std::string_view text) {
  json_extent found = find_json_value(text);
  if (found.what == json_extent::kind::nothing || found.what == json_extent::kind::incomplete) {
    found.fault = "unexpected end of JSON input";
  }
  if (found.what != json_extent::kind::value) return found;
  const auto rest =
      std::find_if_not(text.begin() + static_cast<ptrdiff_t>(found.end), text.end(), is_json_blank);
  if (rest == text.end()) return found;
  found.what = json_extent::kind::malformed;
  found.end = static_cast<size_t>(rest - text.begin()) + 1;
  found.fault = "invalid character " + quoted_byte(*rest) + " after top-level value";
  return found;
}

size_t end_of_json_string(std::string_view text, size_t at) {
  at = end_of_ascii_run<'"', '\\'>(text, at + 1);
  while (at < text.size() && text[at] != '"')
    at += text[at] == '\\' ? 2 : 1;
  return at;
}

bool looks_like_json_container(std::string_view text) {
  const auto first = std::find_if_not(text.begin(), text.end(), is_json_blank);
  return first != text.end() && (*first == '{' || *first == '[');
}

std::string quoted_excerpt(std::string_view text) {
  text = text.substr(0, max_excerpt_bytes);
  std::string out = "\"";
  while (!text.empty()) {
    const decoded_rune r = decode_rune(text);
    const char c = text.front();
    if (!r.valid) {
      out += std::format("\\x{:02x}", static_cast<unsigned char>(c));
    } else if (r.rune < ' ' || r.rune == 0x7F) {
      append_control(out, c);
    } else {
      if (c == '"' || c == '\\') out += '\\';
      out += text.substr(0, r.bytes);
    }
    text.remove_prefix(r.bytes);
  }
  return out + '"';
}

std::string raw_excerpt(std::string_view text) {
  return std::string{text.substr(0, max_excerpt_bytes)};
}

} // namespace troupe
