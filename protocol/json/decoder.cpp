#include "protocol/json/decoder.hpp"

#include <algorithm>
#include <utility>

#include "protocol/json/syntax.hpp"
#include "protocol/number_text.hpp"
#include "protocol/utf8.hpp"

namespace troupe {
namespace {

constexpr size_t u_escape_bytes = 6;
constexpr size_t max_number_excerpt = 1024; // in errors

/// The code unit of a `\uXXXX` at the front of `text`; -1: there is none.
int escaped_unit(std::string_view text) {
  if (text.size() < u_escape_bytes || !text.starts_with("\\u")) return -1;
  return parse_number<int>(text.substr(2, 4), 16).value_or(-1);
}

/// Takes the `\uXXXX` at the front of `text`, or the two of a surrogate pair.
char32_t take_escaped_rune(std::string_view& text) {
  const int high = escaped_unit(text);
  text.remove_prefix(u_escape_bytes);
  if (high < 0xD800 || high > 0xDFFF) return static_cast<char32_t>(high);
  const int low = escaped_unit(text);
  if (high > 0xDBFF || low < 0xDC00 || low > 0xDFFF) return replacement_rune;
  text.remove_prefix(u_escape_bytes);
  return 0x10000U + ((static_cast<char32_t>(high) - 0xD800U) << 10U)
         + (static_cast<char32_t>(low) - 0xDC00U);
}

char unescaped(char letter) {
  switch (letter) {
  case 'b':
    return '\b';
  case 'f':
    return '\f';
  case 'n':
    return '\n';
  case 'r':
    return '\r';
  case 't':
    return '\t';
  default:
    return letter;
  }
}

/// What a string literal means, without its quotes. Bytes that are no UTF-8 become U+FFFD.
std::string unquoted(std::string_view text) {
  if (text.find('\\') == std::string_view::npos) return replace_invalid_utf8(text);
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    if (text.front() == '\\' && text[1] == 'u') {
      append_rune(out, take_escaped_rune(text));
    } else if (text.front() == '\\') {
      out += unescaped(text[1]);
      text.remove_prefix(2);
    } else {
      const decoded_rune r = decode_rune(text);
      out += r.valid ? text.substr(0, r.bytes) : replacement_utf8;
      text.remove_prefix(r.bytes);
    }
  }
  return out;
}

/// The bytes of the value at the front of `text`, which is well formed.
size_t value_bytes(std::string_view text) {
  size_t depth = 0;
  size_t i = 0;
  do {
    const char c = text[i];
    if (c == '"') {
      i = end_of_json_string(text, i) + 1;
      continue;
    }
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    ++i;
  } while (depth > 0);
  if (i > 1 || text[0] == '{' || text[0] == '[') return i;
  return std::min(text.find_first_of(",:]} \t\r\n"), text.size());
}

std::string_view kind_of(char first) {
  switch (first) {
  case '{':
    return "object";
  case '[':
    return "array";
  case '"':
    return "string";
  case 't':
  case 'f':
    return "bool";
  default:
    return "number";
  }
}

} // namespace

std::string unmarshal_error(std::string_view what) {
  return "json: cannot unmarshal " + std::string{what};
}

void json_decoder::skip_blanks() {
  if (!rest_.empty() && rest_.front() > ' ') return;
  rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
}

char json_decoder::peek() {
  skip_blanks();
  return rest_.empty() ? 'n' : rest_.front();
}

std::string_view json_decoder::take_raw() {
  if (peek() == 'n' && rest_.empty()) return rest_;
  const std::string_view value = rest_.substr(0, value_bytes(rest_));
  rest_.remove_prefix(value.size());
  return value;
}

bool json_decoder::take_null() {
  if (peek() != 'n') return false;
  take_raw();
  return true;
}

std::string json_decoder::take_string() {
  const std::string_view raw = take_raw();
  return raw.size() < 2 ? std::string{} : unquoted(raw.substr(1, raw.size() - 2));
}

void json_decoder::open() {
  skip_blanks();
  rest_.remove_prefix(std::min<size_t>(1, rest_.size()));
}

bool json_decoder::close(char bracket) {
  skip_separator();
  if (!rest_.empty() && rest_.front() != bracket) return false;
  rest_.remove_prefix(std::min<size_t>(1, rest_.size()));
  return true;
}

void json_decoder::skip_separator() {
  skip_blanks();
  if (rest_.starts_with(',') || rest_.starts_with(':')) rest_.remove_prefix(1);
  skip_blanks();
}

std::string json_decoder::type_error(std::string_view what, std::string_view go_type) const {
  std::string text = unmarshal_error(what);
  text += path_.empty() ? " into Go value" : " into Go struct field ";
  text += struct_;
  for (const std::string_view field : path_) {
    text += '.';
    text += field;
  }
  text += " of type ";
  text += go_type;
  return text;
}

void json_decoder::refuse_value(std::string_view go_type) {
  if (refusal_.empty()) refusal_ = type_error(kind_of(peek()), go_type);
  take_raw();
}

void json_decoder::refuse_number(std::string_view number, std::string_view go_type) {
  if (!refusal_.empty()) return;
  refusal_ = type_error("number " + std::string{number.substr(0, max_number_excerpt)}, go_type);
}

void json_decoder::fail_value(std::string_view go_type) {
  fail(type_error(kind_of(peek()), go_type));
}

void json_decoder::skip_unknown(std::string_view name) {
  take_raw();
  if (refuse_unknown_ && refusal_.empty()) refusal_ = "json: unknown field " + quoted_excerpt(name);
}

void json_decoder::fail(std::string text) {
  if (!failed()) failure_ = std::move(text);
}

json_decoder::place::place(json_decoder& decoder, std::string_view go_struct,
                           std::string_view field)
    : decoder_(decoder), outer_(decoder.struct_) {
  decoder_.struct_ = go_struct;
  decoder_.path_.push_back(field);
}

json_decoder::place::~place() {
  decoder_.struct_ = outer_;
  decoder_.path_.pop_back();
}

void decode(json_decoder& d, bool& out, std::string_view go_type) {
  const char first = d.peek();
  if (first == 't' || first == 'f') {
    out = d.take_raw() == "true";
  } else if (!d.take_null()) {
    d.refuse_value(go_type);
  }
}

void decode(json_decoder& d, std::string& out, std::string_view go_type) {
  if (d.peek() == '"') {
    out = d.take_string();
  } else if (!d.take_null()) {
    d.refuse_value(go_type);
  }
}

void decode(json_decoder& d, std::chrono::nanoseconds& out, std::string_view go_type) {
  int64_t ns = out.count();
  decode(d, ns, go_type);
  out = std::chrono::nanoseconds{ns};
}

void decode(json_decoder& d, std::map<std::string, std::string>& out, std::string_view go_type) {
  if (d.take_null()) return out.clear();
  if (d.peek() != '{') return d.refuse_value(go_type);
  d.each_member([&](const std::string& name) {
    std::string value;
    decode(d, value);
    out[name] = std::move(value);
  });
}

} // namespace troupe
