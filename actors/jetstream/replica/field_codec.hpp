// Writes and reads a struct by one list of its fields, so that the two directions cannot differ:
//
//   void fields(auto& io, point& p) { io(p.x, p.y, p.label); }
//
// Numbers and enums take 7 bits to a byte, texts and lists have their size in front, a variant the
// index of its type. Pure. Reading is safe on any bytes; its memory is linear in their number.
// A view that is read points into those bytes.
#pragma once

#include <algorithm>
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

#include "protocol/raft/ids.hpp"
#include "storage/bytes.hpp"

namespace troupe::jetstream {

template <class T>
concept number_field = std::integral<T> || std::is_enum_v<T>;

void fields(auto& io, raft::log_position& x) { io(x.index, x.term); }
void fields(auto& io, raft::membership& x) { io(x.voters, x.learners); }

inline bool is_sorted(const raft::membership& members) {
  return std::ranges::is_sorted(members.voters) && std::ranges::is_sorted(members.learners);
}

class field_writer {
public:
  template <class... T>
  void operator()(const T&... values) {
    (put(values), ...);
  }
  std::string take() { return std::move(out_); }
  std::string_view view() const { return out_; }
  void clear() { out_.clear(); }
  /// Clears it, and frees its memory.
  void release() { std::string().swap(out_); }

private:
  template <number_field T>
  void put(const T& n) {
    storage::format::put_number(out_, static_cast<std::uint64_t>(n));
  }
  void put(const std::chrono::nanoseconds& span) { put(span.count()); }
  void put(const std::string& text) { storage::format::put_sized(out_, text); }
  void put(const std::string_view& text) { storage::format::put_sized(out_, text); }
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
    std::visit([this](const auto& one) { put(one); }, choice);
  }
  template <class T>
  void put(const T& record) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): a writer changes no field
    fields(*this, const_cast<T&>(record));
  }

  std::string out_;
};

class field_reader {
public:
  explicit field_reader(std::string_view bytes) : in_(bytes) {}

  template <class... T>
  void operator()(T&... values) {
    (get(values), ...);
  }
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

  storage::format::byte_reader in_;
};

template <class T>
std::string encode_fields(const T& value) {
  field_writer out;
  out(value);
  return out.take();
}

template <class T>
std::optional<T> decode_fields(std::string_view bytes) {
  T value{};
  field_reader in(bytes);
  in(value);
  if (!in.is_done()) return std::nullopt;
  return value;
}

} // namespace troupe::jetstream
