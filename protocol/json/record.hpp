// The table of a struct: what its fields are called in JSON, for the decoder and the writer.
//
//   template <> struct json_record<point> {
//     static constexpr std::string_view go_name = "Point";
//     static constexpr auto fields = std::to_array<record_field<point>>({
//         field<&point::x>("x"), field_if<&point::label>("label")});
//   };
//
// Pure. Names match as in Go: an exact one first, then without regard to case; the last of equal
// ones wins.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "protocol/ascii_run.hpp"
#include "protocol/json/decoder.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

/// To be specialised beside the functions that read and write T. A struct that Go embeds in T, so
/// that its fields stand among T's own, is named by `embedded`, a pointer to the member.
template <class T>
struct json_record;

template <class T>
concept recorded = requires { json_record<T>::fields; };

template <class T>
struct record_field {
  std::string_view name;
  std::string_view go_type; // empty: what the decoder calls the field's type
  void (*read)(json_decoder& d, T& out, std::string_view go_type);
  void (*write)(json_writer& w, std::string_view name, const T& from);
};

template <recorded T>
void decode(json_decoder& d, T& out);
template <recorded T>
void write_json(json_writer& w, const T& from);

namespace detail {

template <class V>
void write_value(json_writer& w, const V& value) {
  if constexpr (std::is_same_v<V, std::chrono::nanoseconds>) {
    w.value(value.count());
  } else if constexpr (requires { w.value(value); }) {
    w.value(value);
  } else {
    write_json(w, value);
  }
}
template <class V>
void write_value(json_writer& w, const std::optional<V>& value) {
  value ? write_value(w, *value) : w.null();
}
template <class V>
void write_value(json_writer& w, const std::vector<V>& values) {
  w.begin_array();
  for (const V& value : values)
    write_value(w, value);
  w.end_array();
}
template <class V>
void write_value(json_writer& w, const std::map<std::string, V>& values) {
  w.begin_object();
  for (const auto& [name, value] : values) {
    w.key(name);
    write_value(w, value);
  }
  w.end_object();
}

/// Go's omitempty, which knows no empty struct.
template <class V>
bool is_omitted(const V& value) {
  if constexpr (requires { value.empty(); }) {
    return value.empty();
  } else {
    return value == V{};
  }
}

template <auto Member, bool Omit, class T, class V>
constexpr record_field<T> make_field(std::string_view name, std::string_view go_type, V T::*) {
  return {name, go_type,
          [](json_decoder& d, T& out, std::string_view type) {
            if constexpr (requires { decode(d, out.*Member, type); }) {
              type.empty() ? decode(d, out.*Member) : decode(d, out.*Member, type);
            } else {
              decode(d, out.*Member);
            }
          },
          [](json_writer& w, std::string_view key, const T& from) {
            if (Omit && is_omitted(from.*Member)) return;
            w.key(key);
            write_value(w, from.*Member);
          }};
}

template <class T>
constexpr bool embeds = requires { json_record<T>::embedded; };

constexpr uint64_t bit_of_length(std::string_view name) {
  return uint64_t{1} << (name.size() % 64);
}

template <class T>
uint64_t lengths_of_fields() {
  uint64_t bits = 0;
  for (const record_field<T>& f : json_record<T>::fields)
    bits |= bit_of_length(f.name);
  return bits;
}

template <class T>
const record_field<T>* find_field(std::string_view name, bool exact) {
  static const uint64_t lengths = lengths_of_fields<T>();
  // Only beyond ASCII can a name of another length mean a field.
  const bool needs_length = exact || end_of_ascii_run<>(name, 0) == name.size();
  if (needs_length && (lengths & bit_of_length(name)) == 0) return nullptr;
  for (const record_field<T>& f : json_record<T>::fields) {
    if (needs_length && f.name.size() != name.size()) continue;
    if (exact ? f.name == name : same_field_name(name, f.name)) return &f;
  }
  return nullptr;
}

template <class T>
bool decode_member(json_decoder& d, std::string_view name, bool exact, std::string_view go_struct,
                   T& out) {
  if constexpr (embeds<T>) {
    auto& inner = out.*json_record<T>::embedded;
    using inner_record = json_record<std::remove_reference_t<decltype(inner)>>;
    const json_decoder::place place{d, go_struct, inner_record::go_name};
    if (decode_member(d, name, exact, go_struct, inner)) return true;
  }
  const record_field<T>* const f = find_field<T>(name, exact);
  if (f == nullptr) return false;
  const json_decoder::place place{d, go_struct, f->name};
  f->read(d, out, f->go_type);
  return true;
}

template <class T>
void write_members(json_writer& w, const T& from) {
  if constexpr (embeds<T>) write_members(w, from.*json_record<T>::embedded);
  for (const record_field<T>& f : json_record<T>::fields)
    f.write(w, f.name, from);
}

} // namespace detail

/// A field that is always written, and one that is left out when it is empty: Go's omitempty.
template <auto Member>
constexpr auto field(std::string_view name, std::string_view go_type = {}) {
  return detail::make_field<Member, false>(name, go_type, Member);
}
template <auto Member>
constexpr auto field_if(std::string_view name, std::string_view go_type = {}) {
  return detail::make_field<Member, true>(name, go_type, Member);
}

template <recorded T>
void decode(json_decoder& d, T& out) {
  constexpr std::string_view go_name = json_record<T>::go_name;
  if (d.peek() != '{')
    return d.take_null() ? void() : d.refuse_value("server." + std::string{go_name});
  d.each_member([&](const std::string& name) {
    if (detail::decode_member(d, name, true, go_name, out)) return;
    if (!detail::decode_member(d, name, false, go_name, out)) d.skip_unknown(name);
  });
}

template <recorded T>
void write_json(json_writer& w, const T& from) {
  w.begin_object();
  detail::write_members(w, from);
  w.end_object();
}

template <recorded T>
std::string to_json(const T& from) {
  std::string out;
  json_writer w{out};
  write_json(w, from);
  return out;
}

template <class E>
struct json_word {
  E value;
  std::string_view word;
};

/// To be specialised for an enumeration: `words`, a list of json_word<E>, of which the first with a
/// value is written; and `fault`, Go's error for a value that is none of them, given as it stands
/// in the document.
template <class E>
struct json_words;

/// What most types of the Go server say.
inline std::string can_not_unmarshal(std::string_view raw) {
  return "can not unmarshal " + quoted_excerpt(raw);
}

template <class E>
concept worded = requires { json_words<E>::words; };

template <worded E>
void decode(json_decoder& d, E& out) {
  const std::string_view raw = d.take_raw();
  for (const json_word<E>& w : json_words<E>::words) {
    if (raw.size() == w.word.size() + 2 && raw.front() == '"'
        && raw.substr(1, w.word.size()) == w.word) {
      out = w.value;
      return;
    }
  }
  d.fail(json_words<E>::fault(raw));
}

template <worded E>
void write_json(json_writer& w, const E& value) {
  for (const json_word<E>& word : json_words<E>::words) {
    if (word.value == value) return w.value(word.word);
  }
  w.null();
}

} // namespace troupe
