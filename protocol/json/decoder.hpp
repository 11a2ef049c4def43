// Reads a JSON document into structs as Go's encoding/json does, and refuses what it refuses in its
// words.
//
// Pure. For documents whose errors are sent back to whoever wrote them; see fields.hpp for others.
// Recursion is as deep as the structs are, not as the document is. A struct takes part by its
// table, see record.hpp.
#pragma once

#include <charconv>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace troupe {

/// Longer lists are refused: what a document makes of memory stays in proportion to its bytes.
inline constexpr size_t max_json_list = 65'536;

/// Returns the text of an error about a wrong type. `what` names the value and its target.
std::string unmarshal_error(std::string_view what);

class json_decoder {
public:
  /// `value`: one well-formed value, see syntax.hpp.
  json_decoder(std::string_view value, bool refuse_unknown_fields)
      : rest_(value), refuse_unknown_(refuse_unknown_fields) {}

  /// The first byte of the next value: { [ " t f n - or a digit.
  char peek();
  /// Takes the next value, as it stands in the document.
  std::string_view take_raw();
  /// Takes the next value if it is null.
  bool take_null();
  /// Takes the next value, a string.
  std::string take_string();

  /// Takes the next value, an object, and calls `member(name)` for each member; it has to take the
  /// value.
  template <class F>
  void each_member(F member) {
    open();
    while (!failed() && !close('}')) {
      const std::string name = take_string();
      skip_separator();
      member(name);
    }
  }
  /// The same for an array.
  template <class F>
  void each_element(F element) {
    open();
    while (!failed() && !close(']'))
      element();
  }

  /// Takes the next value, which has the wrong kind for `go_type`. The first such error counts, and
  /// reading goes on.
  void refuse_value(std::string_view go_type);
  /// ... which is a number without a place in `go_type`.
  void refuse_number(std::string_view number, std::string_view go_type);
  /// Takes the value of a member that no field is named after.
  void skip_unknown(std::string_view name);
  /// Ends the reading: this error counts, whatever was refused before.
  void fail(std::string text);
  /// ... because the next value has the wrong kind for `go_type`.
  void fail_value(std::string_view go_type);
  bool failed() const { return !failure_.empty(); }

  /// Empty if the document was read.
  const std::string& error() const { return failed() ? failure_ : refusal_; }

  /// Where the reader is, for its errors: a struct of Go, and the fields on the way to a value.
  class place {
  public:
    place(json_decoder& decoder, std::string_view go_struct, std::string_view field);
    ~place();
    place(const place&) = delete;
    place& operator=(const place&) = delete;

  private:
    json_decoder& decoder_;
    std::string_view outer_;
  };

private:
  void skip_blanks();
  void open();
  bool close(char bracket);
  void skip_separator();
  std::string type_error(std::string_view what, std::string_view go_type) const;

  std::string_view rest_;
  bool refuse_unknown_;
  std::string_view struct_;
  std::vector<std::string_view> path_;
  std::string refusal_;
  std::string failure_;
};

/// Each reads the next value into `out`. null leaves a value alone and empties an optional, a list
/// or a map. `go_type` is what errors call the type. A type of one's own takes part with a function
/// of this name in its namespace.
void decode(json_decoder& d, bool& out, std::string_view go_type = "bool");
void decode(json_decoder& d, std::string& out, std::string_view go_type = "string");
void decode(json_decoder& d, std::chrono::nanoseconds& out,
            std::string_view go_type = "time.Duration");

template <std::integral T>
constexpr std::string_view go_integer() {
  constexpr std::string_view names[] = {"int8",  "int16",  "int32",  "int64",
                                        "uint8", "uint16", "uint32", "uint64"};
  constexpr size_t width = sizeof(T) == 1 ? 0 : sizeof(T) == 2 ? 1 : sizeof(T) == 4 ? 2 : 3;
  return names[width + (std::unsigned_integral<T> ? 4 : 0)];
}

template <std::integral T>
  requires(!std::same_as<T, bool>)
void decode(json_decoder& d, T& out, std::string_view go_type = go_integer<T>()) {
  const char first = d.peek();
  if (first != '-' && (first < '0' || first > '9'))
    return d.take_null() ? void() : d.refuse_value(go_type);
  const std::string_view number = d.take_raw();
  T n{};
  const char* const end = number.data() + number.size();
  const auto [stop, failure] = std::from_chars(number.data(), end, n);
  if (failure != std::errc() || stop != end) return d.refuse_number(number, go_type);
  out = n;
}

template <class T>
void decode(json_decoder& d, std::optional<T>& out) {
  if (d.take_null()) return out.reset();
  if (!out) out.emplace();
  decode(d, *out);
}

template <class T>
void decode(json_decoder& d, std::vector<T>& out, std::string_view go_type = "[]string") {
  if (d.take_null()) return out.clear();
  if (d.peek() != '[') return d.refuse_value(go_type);
  out.clear();
  d.each_element([&] {
    if (out.size() == max_json_list) return d.fail("json: too many elements in an array");
    out.emplace_back();
    decode(d, out.back());
  });
}

void decode(json_decoder& d, std::map<std::string, std::string>& out,
            std::string_view go_type = "map[string]string");

} // namespace troupe
