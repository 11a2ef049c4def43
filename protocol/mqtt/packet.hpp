// The vocabulary of MQTT 3.1.1 and 5, and the fixed header that frames each packet. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::mqtt {

enum class version : uint8_t { v3_1_1 = 4, v5 = 5 };

enum class packet_type : uint8_t {
  reserved,
  connect,
  connack,
  publish,
  puback,
  pubrec,
  pubrel,
  pubcomp,
  subscribe,
  suback,
  unsubscribe,
  unsuback,
  pingreq,
  pingresp,
  disconnect,
  auth,
};

/// In capitals, as the standards write it.
std::string_view name_of(packet_type type);

enum class packet_id : uint16_t {};

/// The reason codes of MQTT 5 that this server uses. The encoder maps them for 3.1.1.
enum class reason : uint8_t {
  success = 0x00, // in a SUBACK 0, 1 and 2 are the granted QoS
  disconnect_with_will = 0x04,
  no_matching_subscribers = 0x10,
  no_subscription_existed = 0x11,
  unspecified_error = 0x80,
  malformed_packet = 0x81,
  protocol_error = 0x82,
  unsupported_protocol_version = 0x84,
  client_identifier_not_valid = 0x85,
  bad_user_name_or_password = 0x86,
  not_authorized = 0x87,
  server_unavailable = 0x88,
  server_shutting_down = 0x8B,
  bad_authentication_method = 0x8C,
  keep_alive_timeout = 0x8D,
  session_taken_over = 0x8E,
  topic_filter_invalid = 0x8F,
  topic_name_invalid = 0x90,
  packet_identifier_in_use = 0x91,
  packet_identifier_not_found = 0x92,
  receive_maximum_exceeded = 0x93,
  topic_alias_invalid = 0x94,
  packet_too_large = 0x95,
  quota_exceeded = 0x97,
  administrative_action = 0x98,
  qos_not_supported = 0x9B,
  use_another_server = 0x9C,
  maximum_connect_time = 0xA0,
};

constexpr bool is_failure(reason code) { return code >= reason::unspecified_error; }

/// Why a packet ends its connection. The text is a constant, so it holds nothing of the client's.
struct flaw {
  reason code = reason::success;
  std::string_view text{};

  explicit operator bool() const { return code != reason::success; }
};

constexpr flaw malformed(std::string_view text) { return {reason::malformed_packet, text}; }
constexpr flaw violation(std::string_view text) { return {reason::protocol_error, text}; }

/// The packet at the front of the input.
struct frame {
  packet_type type = packet_type::reserved;
  uint8_t flags = 0;
  size_t bytes = 0;        // with the fixed header; 0: that is not whole yet
  std::string_view body{}; // once it is whole
  bool is_whole = false;
};

/// Reads the fixed header of `in`, which is not empty. A flaw shows before the body has come.
/// `out.bytes` is set also for a packet that is too large. In MQTT 3.1 SUBSCRIBE, UNSUBSCRIBE and
/// PUBREL may have any flags: a client sets DUP when it repeats one.
flaw read_frame(std::string_view in, size_t max_bytes, frame& out, bool is_v3_1 = false);

} // namespace troupe::mqtt
