#include "protocol/mqtt/packet.hpp"

#include <array>

#include "protocol/mqtt/wire.hpp"

namespace troupe::mqtt {

std::string_view name_of(packet_type type) {
  static constexpr std::array<std::string_view, 16> names{
      "RESERVED", "CONNECT",  "CONNACK",    "PUBLISH", "PUBACK",      "PUBREC",
      "PUBREL",   "PUBCOMP",  "SUBSCRIBE",  "SUBACK",  "UNSUBSCRIBE", "UNSUBACK",
      "PINGREQ",  "PINGRESP", "DISCONNECT", "AUTH"};
  return names[static_cast<size_t>(type)];
}

flaw read_frame(std::string_view in, size_t max_bytes, frame& out, bool is_v3_1) {
  const auto first = static_cast<uint8_t>(in[0]);
  out = {static_cast<packet_type>(first >> 4), static_cast<uint8_t>(first & 0x0F)};
  if (out.type != packet_type::publish && out.flags != fixed_flags(out.type)
      && !(is_v3_1 && fixed_flags(out.type) != 0))
    return malformed("the fixed header has wrong flags");
  size_t length = 0, at = 1;
  for (unsigned shift = 0;; shift += 7, ++at) {
    if (at > max_varint_bytes) return malformed("the remaining length has more than four bytes");
    if (at == in.size()) return {};
    const auto byte = static_cast<uint8_t>(in[at]);
    length |= static_cast<size_t>(byte & 0x7F) << shift;
    if (byte < 0x80) break;
  }
  out.bytes = ++at + length;
  if (out.bytes > max_bytes) return {reason::packet_too_large, "the packet is too large"};
  out.is_whole = out.bytes <= in.size();
  if (out.is_whole) out.body = in.substr(at, length);
  return {};
}

} // namespace troupe::mqtt
