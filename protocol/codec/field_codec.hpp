// Writes and reads a struct by one list of its fields, so that the two directions cannot differ:
//
//   void fields(auto& io, point& p) {
//     io(p.x, p.y);
//     io.since(2, p.label); // below level 2 it is not written, and keeps its default
//   }
//
// Numbers and enums take 7 bits to a byte, texts and lists have their size in front, a variant the
// index of its type. Pure. Reading is safe on any bytes; its memory is linear in their number.
// A view that is read points into those bytes.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "protocol/codec/byte_reader.hpp"
#include "protocol/release.hpp"

namespace troupe {

template <class T>
concept number_field = std::integral<T> || std::is_enum_v<T>;

/// A value above level 1 begins with these bytes and one for its level. Together they are a number
/// beyond 64 bits: no value of level 1 begins so.
inline constexpr std::string_view level_mark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff";

class field_writer {
public:
  field_writer() = default;
  /// The level has to reach the reader in another way.
  explicit field_writer(level_number level) : level_(level) {}
  /// The bytes tell their level.
  static field_writer marked(level_number level) {
    field_writer out(level);
    if (level > first_level) out.out_.append(level_mark).push_back(static_cast<char>(level));
    return out;
  }

  template <class... T>
  void operator()(const T&... values) {
    (put(values), ...);
  }
  template <class... T>
  void since(level_number level, const T&... values) {
    if (level_ >= level) (put(values), ...);
  }
  level_number level() const { return level_; }
  std::string take() { return std::move(out_); }
  std::string_view view() const { return out_; }
  void clear() { out_.clear(); }
  /// Clears it, and frees its memory.
  void release() { std::string().swap(out_); }

private:
  template <number_field T>
  void put(const T& n) {
    codec::put_number(out_, static_cast<std::uint64_t>(n));
  }
  void put(const std::chrono::nanoseconds& span) { put(span.count()); }
  void put(const std::string& text) { codec::put_sized(out_, text); }
  void put(const std::string_view& text) { codec::put_sized(out_, text); }
  template <class T>
  void put(const std::optional<T>& maybe) {
    put(maybe.has_value());
    if (maybe) put(*maybe);
  }
  template <class T>
  void put(const std::vector<T>& list) {
    put(list.size());
    for (const T& one : list)
      put(one);
  }
  template <class... T>
  void put(const std::variant<T...>& choice) {
    put(choice.index());
    std::visit([this](const auto& one) { this->put(one); }, choice);
  }
  template <class T>
  void put(const T& record) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): a writer changes no field
    fields(*this, const_cast<T&>(record));
  }

  std::string out_;
  level_number level_ = first_level;
};

class field_reader {
public:
  /// Fails at a level that this release does not speak.
  explicit field_reader(std::string_view bytes, level_number level = first_level)
      : in_(bytes), level_(level) {
    if (!speaks_level(level)) in_.fail();
  }
  /// For the bytes of `field_writer::marked`.
  static field_reader marked(std::string_view bytes) {
    const bool has_mark = bytes.size() > level_mark.size() && bytes.starts_with(level_mark);
    const level_number level = has_mark ? static_cast<std::uint8_t>(bytes[level_mark.size()]) : 0;
    if (level <= first_level) return field_reader(bytes);
    return field_reader(bytes.substr(level_mark.size() + 1), level);
  }

  template <class... T>
  void operator()(T&... values) {
    (get(values), ...);
  }
  template <class... T>
  void since(level_number level, T&... values) {
    if (level_ >= level) (get(values), ...);
  }
  level_number level() const { return level_; }
  bool is_ok() const { return in_.ok(); }
  std::string_view rest() const { return in_.rest(); }
  bool is_done() const { return in_.ok() && in_.rest().empty(); }

private:
  static constexpr std::uint64_t longest_list = 1 << 20;

  template <number_field T>
  void get(T& n) {
    const std::uint64_t read = in_.number();
    n = static_cast<T>(read);
    if (static_cast<std::uint64_t>(n) != read) in_.fail();
  }
  void get(std::chrono::nanoseconds& span) {
    span = std::chrono::nanoseconds(static_cast<std::int64_t>(in_.number()));
  }
  void get(std::string& text) { text = in_.sized(); }
  void get(std::string_view& text) { text = in_.sized(); }
  template <class T>
  void get(std::optional<T>& maybe) {
    bool has_value = false;
    get(has_value);
    if (has_value) get(maybe.emplace());
  }
  template <class T>
  void get(std::vector<T>& list) {
    std::uint64_t left = in_.number();
    if (left > longest_list) in_.fail();
    for (; left > 0 && in_.ok(); --left)
      get(list.emplace_back());
  }
  template <class... T>
  void get(std::variant<T...>& choice) {
    const std::uint64_t index = in_.number();
    std::uint64_t n = 0;
    if (!((n++ == index && (get(choice.template emplace<T>()), true)) || ...)) in_.fail();
  }
  template <class T>
  void get(T& record) {
    fields(*this, record);
  }

  codec::byte_reader in_;
  level_number level_;
};

/// The default suits a value whose fields are the same at all levels.
template <class T>
std::string encode_fields(const T& value, level_number level = first_level) {
  auto out = field_writer::marked(level);
  out(value);
  return out.take();
}

template <class T>
std::optional<T> decode_fields(std::string_view bytes) {
  T value{};
  auto in = field_reader::marked(bytes);
  in(value);
  if (!in.is_done()) return std::nullopt;
  return value;
}

} // namespace troupe
