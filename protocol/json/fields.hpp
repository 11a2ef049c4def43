// A JSON object into a struct and back, from one table of its members.
//
// Pure. Read as Go's encoding/json does: on top of what is there, so that fields which the document
// lacks keep their value. Names match without regard to case, unknown ones are skipped, null leaves
// a value alone and empties an optional one, the last of equal names wins.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

/// Each of these is false if the value has another type or is out of range. A struct of one's own
/// takes part with functions of these names in its namespace.
bool read_json(const simdjson::dom::element& value, bool& out);
bool read_json(const simdjson::dom::element& value, std::string& out);

template <std::integral T>
  requires(!std::same_as<T, bool>)
bool read_json(const simdjson::dom::element& value, T& out) {
  int64_t n = 0;
  if (value.get(n) != simdjson::SUCCESS || !std::in_range<T>(n)) return false;
  out = static_cast<T>(n);
  return true;
}

template <class T>
bool read_json(const simdjson::dom::element& value, std::vector<T>& out) {
  simdjson::dom::array items;
  if (value.get(items) != simdjson::SUCCESS) return false;
  out.clear();
  for (const simdjson::dom::element item : items) {
    out.emplace_back();
    if (!item.is_null() && !read_json(item, out.back())) return false;
  }
  return true;
}

template <class T>
bool read_json(const simdjson::dom::element& value, std::optional<T>& out) {
  if (!out) out.emplace();
  return read_json(value, *out);
}

template <class T>
void write_json(json_writer& w, const T& value) {
  w.value(value);
}

template <class T>
void write_json(json_writer& w, const std::optional<T>& value) {
  write_json(w, *value);
}

/// `unless_empty` is Go's omitempty: nothing is written for false, zero and empty.
enum class json_written : uint8_t { always, unless_empty };

template <class T>
struct json_field {
  std::string_view name;
  bool (*read)(const simdjson::dom::element& value, T& out);
  void (*write)(json_writer& w, std::string_view name, const T& from);
};

namespace detail {

template <auto Member, class T>
bool read_field(const simdjson::dom::element& value, T& out) {
  auto& target = out.*Member;
  if (!value.is_null()) return read_json(value, target);
  if constexpr (requires { target.reset(); }) target.reset();
  return true;
}

template <auto Member, class T, class Value>
constexpr json_field<T> input_field_of(std::string_view name, Value T::*) {
  return {name, read_field<Member, T>, nullptr};
}

template <auto Member, json_written When, class T, class Value>
constexpr json_field<T> field_of(std::string_view name, Value T::*) {
  return {name, read_field<Member, T>, [](json_writer& w, std::string_view key, const T& from) {
            const Value& value = from.*Member;
            if (When == json_written::unless_empty && value == Value{}) return;
            w.key(key);
            write_json(w, value);
          }};
}

} // namespace detail

/// The row of a struct's member: `json_member<&info::port>("port")`.
template <auto Member, json_written When = json_written::always>
constexpr auto json_member(std::string_view name) {
  return detail::field_of<Member, When>(name, Member);
}
/// ... of one that is left out when empty.
template <auto Member>
constexpr auto json_member_if(std::string_view name) {
  return json_member<Member, json_written::unless_empty>(name);
}

/// ... of one in a table that is only read.
template <auto Member>
constexpr auto json_input(std::string_view name) {
  return detail::input_field_of<Member>(name, Member);
}

/// Reads one member of an object into its field, if `fields` has one. False: it has the wrong type.
template <class T, class Fields>
bool read_json_member(std::string_view name, const simdjson::dom::element& value,
                      const Fields& fields, T& out) {
  for (const json_field<T>& field : fields)
    if (same_field_name(name, field.name)) return field.read(value, out);
  return true;
}

/// `fields` is a list of json_field<T>. Errors: `malformed`, with the reason or the field that has
/// the wrong type; `out` is then half read. null counts as an object without fields.
template <class T, class Fields>
result<void> read_json_object(std::string_view json, const Fields& fields, T& out) {
  json_reader reader;
  const result<simdjson::dom::element> root = reader.read(json);
  if (!root) return root.error();
  if (root->is_null()) return {};
  simdjson::dom::object object;
  if (root->get(object) != simdjson::SUCCESS) return error{errc::malformed, "not a JSON object"};
  for (const auto& [name, value] : object) {
    for (const json_field<T>& field : fields) {
      if (!same_field_name(name, field.name)) continue;
      if (!field.read(value, out)) {
        return error{errc::malformed, "field " + std::string{field.name} + " has the wrong type"};
      }
      break;
    }
  }
  return {};
}

/// The object, its members in the table's order.
template <class T, class Fields>
std::string write_json_object(const Fields& fields, const T& from) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  for (const json_field<T>& field : fields)
    field.write(w, field.name, from);
  w.end_object();
  return out;
}

} // namespace troupe
