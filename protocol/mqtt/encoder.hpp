// The packets that a server sends. Pure.
#pragma once

#include <array>
#include <cstring>
#include <string>
#include <string_view>

#include "protocol/mqtt/wire.hpp"

namespace troupe::mqtt {

inline constexpr std::string_view pingresp_packet{"\xD0\x00", 2};

/// Empty where 3.1.1 has no return code for `code`: such a connection
/// closes without a CONNACK. `properties` is a block without its length, here as below.
std::string encode_connack(version level, reason code, std::string_view properties = {},
                           bool is_session_present = false);

/// Of MQTT 5; a server of 3.1.1 sends none.
std::string encode_disconnect(reason code, std::string_view properties = {});

/// SUBACK or UNSUBACK, with one byte of `codes` for each filter.
std::string encode_filter_ack(version level, packet_type type, packet_id id, std::string codes);

/// PUBACK, PUBREC, PUBREL or PUBCOMP.
class encoded_ack {
public:
  encoded_ack(version level, packet_type type, packet_id id, reason code = reason::success) {
    bytes_[0] = static_cast<char>(static_cast<unsigned>(type) << 4 | fixed_flags(type));
    bytes_[1] = level == version::v5 && code != reason::success ? 3 : 2;
    *write_two_bytes(&bytes_[2], static_cast<uint16_t>(id)) = static_cast<char>(code);
  }
  std::string_view view() const { return {bytes_.data(), static_cast<size_t>(bytes_[1]) + 2}; }

private:
  std::array<char, 5> bytes_{};
};

/// A PUBLISH up to its payload.
struct publish_head {
  version level = version::v3_1_1;
  uint8_t qos = 0;
  bool dup = false, retain = false;
  packet_id id{};
  std::string_view topic{}, properties{};
  size_t payload_bytes = 0;

  size_t remaining_length() const {
    const size_t own =
        level == version::v5 ? varint_bytes(properties.size()) + properties.size() : 0;
    return 2 + topic.size() + (qos > 0 ? 2 : 0) + own + payload_bytes;
  }
  /// With the payload.
  size_t packet_bytes() const { return 1 + varint_bytes(remaining_length()) + remaining_length(); }

  /// Writes `packet_bytes() - payload_bytes` bytes, and returns their end.
  char* write(char* out) const {
    *out++ = static_cast<char>(0x30 | (dup ? 8 : 0) | qos << 1 | (retain ? 1 : 0));
    out = append(write_two_bytes(write_varint(out, remaining_length()), topic.size()), topic);
    if (qos > 0) out = write_two_bytes(out, static_cast<uint16_t>(id));
    return level == version::v5 ? append(write_varint(out, properties.size()), properties) : out;
  }

private:
  static char* append(char* out, std::string_view bytes) {
    if (!bytes.empty()) std::memcpy(out, bytes.data(), bytes.size());
    return out + bytes.size();
  }
};

} // namespace troupe::mqtt
