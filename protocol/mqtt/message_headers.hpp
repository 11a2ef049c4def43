// What MQTT says of a message beside its topic and payload, as a NATS header block and back.
// docs/mqtt.md has the table. Pure.
//
// No text of a client stands in a block as it came, unless it is a harmless header line. Blocks
// that are read come from any NATS client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/decoder.hpp"

namespace troupe::mqtt {

/// nats-server's block for a message without properties and without RETAIN.
std::string_view plain_block(uint8_t qos);

/// Empty, or one of those.
inline bool is_plain_block(std::string_view block) {
  constexpr std::string_view front = "NATS/1.0\r\nNmqtt-Pub:";
  return block.empty() || (block.size() == front.size() + 5 && block.starts_with(front));
}

struct converted_message {
  std::string block;
  std::string reply; // the response topic as a subject
};

/// Converts all but the expiry, which counts from the time of the publish: see `add_expiry`.
flaw to_headers(const publish_packet& message, converted_message& out);
void add_expiry(std::string& block, int64_t unix_ms);
/// The most that `add_expiry` adds.
inline constexpr size_t expiry_line_bytes = 30;

/// Without a blank, as nats-server writes its MQTT headers.
void append_own_line(std::string& block, std::string_view key, std::string_view value);
/// For the server's own streams, which must not take a message for a duplicate. MQTT clients still
/// get the property.
std::string without_message_id(std::string_view block);

/// In base64.
std::optional<std::string_view> correlation_of(std::string_view block);
std::string with_correlation(std::string_view block, std::string_view correlation);
/// The response topic as a subject; may be empty.
std::string_view response_of(std::string_view block);

struct publish_flags {
  uint8_t qos = 0;
  bool retain = false;
};

/// A message of a NATS client has QoS 0, unless it has `Nmqtt-Pub`.
publish_flags flags_of(std::string_view block);
std::optional<int64_t> expiry_of(std::string_view block);

/// Appends the properties of a delivery, but for the expiry. Header lines that are no safe text
/// are left out; false says so.
bool to_properties(std::string_view block, std::string_view reply, std::string& out);

} // namespace troupe::mqtt
