#include "protocol/mqtt/encoder.hpp"

#include <optional>

namespace troupe::mqtt {

namespace {

std::string framed(packet_type type, std::string_view body) {
  std::string out(1, static_cast<char>(static_cast<unsigned>(type) << 4));
  append_varint(out, body.size());
  return out.append(body);
}

std::string with_length(std::string_view properties) {
  std::string out;
  append_varint(out, properties.size());
  return out.append(properties);
}

std::optional<char> return_code_of(reason code) {
  switch (code) {
  case reason::success:
    return 0;
  case reason::unsupported_protocol_version:
    return 1;
  case reason::client_identifier_not_valid:
    return 2;
  case reason::server_unavailable:
  case reason::quota_exceeded:
    return 3;
  case reason::bad_user_name_or_password:
    return 4;
  case reason::not_authorized:
    return 5;
  case reason::qos_not_supported:
    return 0x10; // as nats-server refuses a will with QoS 2
  default:
    return std::nullopt;
  }
}

} // namespace

std::string encode_connack(version level, reason code, std::string_view properties,
                           bool is_session_present) {
  const char flags = is_session_present ? 1 : 0;
  if (level == version::v5)
    return framed(packet_type::connack,
                  std::string{flags, static_cast<char>(code)} + with_length(properties));
  const std::optional<char> old_code = return_code_of(code);
  return old_code ? framed(packet_type::connack, std::string{flags, *old_code}) : std::string();
}

std::string encode_disconnect(reason code, std::string_view properties) {
  return framed(packet_type::disconnect, static_cast<char>(code) + with_length(properties));
}

std::string encode_filter_ack(version level, packet_type type, packet_id id, std::string codes) {
  std::string body;
  append_number(body, static_cast<uint16_t>(id), 2);
  if (level == version::v5) return framed(type, body + with_length({}) + codes);
  if (type == packet_type::unsuback) return framed(type, body);
  for (char& code : codes)
    if (is_failure(static_cast<reason>(code))) code = static_cast<char>(reason::unspecified_error);
  return framed(type, body + codes);
}

} // namespace troupe::mqtt
