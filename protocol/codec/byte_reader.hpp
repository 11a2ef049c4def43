// Numbers with 7 bits to a byte and texts with their size, as files and messages hold them.
//
// Pure. `byte_reader` and `take_number` are safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

/// 7 bits to a byte, the lowest first; the eighth is set in all bytes but the last.
inline void put_number(std::string& out, uint64_t n) {
  if (n < 0x80) return out.push_back(static_cast<char>(n));
  char bytes[10];
  size_t size = 0;
  for (; n >= 0x80; n >>= 7)
    bytes[size++] = static_cast<char>(n | 0x80);
  bytes[size++] = static_cast<char>(n);
  out.append(bytes, size);
}

inline std::optional<uint64_t> take_number(std::string_view& bytes) {
  uint64_t n = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(bytes[0]);
    bytes.remove_prefix(1);
    const uint64_t part = byte & 0x7f;
    if (shift == 63 && part > 1) return std::nullopt;
    n |= part << shift;
    if (byte < 0x80) return n;
  }
  return std::nullopt;
}

/// Its size as a number, then its bytes.
inline void put_sized(std::string& out, std::string_view text) {
  put_number(out, text.size());
  out.append(text);
}

/// Takes fields from the front. After the first that is missing, all are 0 or empty.
class byte_reader {
public:
  explicit byte_reader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }
  void fail() {
    ok_ = false;
    rest_ = {};
  }

  /// Inlined for the usual one to three bytes: a start reads a hundred million numbers.
  [[gnu::always_inline]] uint64_t number() {
    uint64_t n = 0;
    if (rest_.size() < 3) return long_number();
#pragma GCC unroll 3
    for (size_t i = 0; i < 3; ++i) {
      const uint64_t byte = static_cast<uint8_t>(rest_[i]);
      n |= (byte & 0x7f) << (7 * i);
      if (byte >= 0x80) continue;
      rest_.remove_prefix(i + 1);
      return n;
    }
    return long_number();
  }
  std::string_view bytes(uint64_t size) {
    if (size > rest_.size()) fail();
    const std::string_view found{rest_.data(), ok_ ? size : 0};
    rest_.remove_prefix(found.size());
    return found;
  }
  std::string_view sized() { return bytes(number()); }
  template <class T>
  T fixed() {
    const std::string_view found = bytes(sizeof(T));
    T value{};
    if (!found.empty()) std::memcpy(&value, found.data(), sizeof value);
    return value;
  }

private:
  [[gnu::always_inline]] uint64_t long_number() {
    std::string_view copy = rest_; // so that the reader can stay in registers
    const auto n = take_number(copy);
    rest_ = copy;
    if (!n) fail();
    return n.value_or(0);
  }

  std::string_view rest_;
  bool ok_ = true;
};

} // namespace troupe::codec
