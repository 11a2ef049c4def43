// The integers, texts and binary data of MQTT, read and written. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/mqtt/packet.hpp"

namespace troupe::mqtt {

inline constexpr size_t max_varint_bytes = 4;
inline constexpr uint32_t max_varint = 268'435'455;
inline constexpr size_t max_text_bytes = 65'535;

/// The flags that the fixed header of any packet but PUBLISH must have.
constexpr uint8_t fixed_flags(packet_type type) {
  using enum packet_type;
  return type == pubrel || type == subscribe || type == unsubscribe ? 2 : 0;
}

/// Well-formed UTF-8 without NUL, of at most 65,535 bytes.
bool is_text(std::string_view bytes);
/// The same without control characters and non-characters. A client may take those for a malformed
/// packet and close, as libmosquitto does, so the server passes none on.
bool is_safe_text(std::string_view bytes);

/// Reads from the front. A read beyond the end gives zero or nothing, and `is_ok` stays false.
class wire_reader {
public:
  explicit wire_reader(std::string_view bytes) : rest_(bytes) {}

  bool is_ok() const { return is_ok_; }
  std::string_view rest() const { return rest_; }

  std::string_view take(size_t bytes) {
    if (bytes > rest_.size()) return fail();
    const std::string_view front(rest_.data(), bytes);
    rest_.remove_prefix(bytes);
    return front;
  }
  uint8_t byte() { return static_cast<uint8_t>(number(1)); }
  uint16_t two_bytes() { return static_cast<uint16_t>(number(2)); }
  uint32_t four_bytes() { return number(4); }
  /// Only in its shortest form.
  uint32_t varint();
  /// With its length of two bytes. Texts are not checked here.
  std::string_view data() { return take(two_bytes()); }

private:
  uint32_t number(size_t bytes) {
    uint32_t n = 0;
    for (const char c : take(bytes))
      n = n << 8 | static_cast<uint8_t>(c);
    return n;
  }
  std::string_view fail() {
    is_ok_ = false;
    return rest_ = {};
  }

  std::string_view rest_;
  bool is_ok_ = true;
};

constexpr size_t varint_bytes(size_t n) {
  return 1 + size_t{n >= 128} + size_t{n >= 16'384} + size_t{n >= 2'097'152};
}

/// These return the end of what they wrote.
inline char* write_varint(char* out, size_t n) {
  for (; n >= 0x80; n >>= 7)
    *out++ = static_cast<char>(n | 0x80);
  *out++ = static_cast<char>(n);
  return out;
}
inline char* write_two_bytes(char* out, size_t n) {
  *out++ = static_cast<char>(n >> 8);
  *out++ = static_cast<char>(n);
  return out;
}

void append_varint(std::string& out, size_t n);
void append_number(std::string& out, uint32_t n, size_t bytes);
/// With its length; `data` has at most 65,535 bytes.
void append_data(std::string& out, std::string_view data);

} // namespace troupe::mqtt
