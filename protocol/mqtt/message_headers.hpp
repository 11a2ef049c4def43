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

struct converted_message {
  std::string block;
  std::string reply; // the response topic as a subject
};

/// Converts all but the expiry, which counts from the time of the publish: see `add_expiry`.
flaw to_headers(const publish_packet& message, converted_message& out);
void add_expiry(std::string& block, int64_t unix_ms);
/// The most that `add_expiry` adds.
inline constexpr size_t expiry_line_bytes = 30;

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
