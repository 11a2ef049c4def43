#include "protocol/mqtt/wire.hpp"

#include "protocol/utf8.hpp"

namespace troupe::mqtt {

namespace {

template <class Predicate>
bool is_text_of(std::string_view bytes, Predicate is_allowed) {
  if (bytes.size() > max_text_bytes) return false;
  for (size_t at = 0; at < bytes.size();) {
    if (bytes[at] >= ' ' && bytes[at] <= '~') {
      ++at;
      continue;
    }
    const decoded_rune next = decode_rune(bytes.substr(at));
    if (!next.valid || !is_allowed(next.rune)) return false;
    at += next.bytes;
  }
  return true;
}

} // namespace

bool is_text(std::string_view bytes) {
  return is_text_of(bytes, [](char32_t rune) { return rune != 0; });
}

bool is_safe_text(std::string_view bytes) {
  return is_text_of(bytes, [](char32_t rune) {
    return rune > 0x9F && (rune < 0xFDD0 || rune > 0xFDEF) && (rune & 0xFFFF) < 0xFFFE;
  });
}

uint32_t wire_reader::varint() {
  uint32_t n = 0;
  for (unsigned i = 0; i < max_varint_bytes; ++i) {
    const uint8_t part = byte();
    n |= static_cast<uint32_t>(part & 0x7F) << (7 * i);
    if (part == 0 && i > 0) break;
    if (part < 0x80) return n;
  }
  fail();
  return 0;
}

void append_varint(std::string& out, size_t n) {
  char room[2 * max_varint_bytes + 2];
  out.append(room, write_varint(room, n));
}

void append_number(std::string& out, uint32_t n, size_t bytes) {
  while (bytes-- > 0)
    out += static_cast<char>(n >> (8 * bytes));
}

void append_data(std::string& out, std::string_view data) {
  append_number(out, static_cast<uint32_t>(data.size()), 2);
  out += data;
}

} // namespace troupe::mqtt
