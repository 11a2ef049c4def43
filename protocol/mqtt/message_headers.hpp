// What MQTT says of a message beside its topic and payload, as a NATS header block and back.
// docs/guides/mqtt.md has the table. Pure.
//
// No text of a client stands in a block as it came, unless it is a harmless header line. Blocks
// that are read come from any NATS client.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/mqtt/decoder.hpp"

namespace troupe::mqtt {

/// nats-server's block for a message without properties and without RETAIN.
std::string_view plain_block(uint8_t qos);

/// Empty, or one of those.
inline bool is_plain_block(std::string_view block) {
  constexpr std::string_view front = "NATS/1.0\r\nNmqtt-Pub:";
  return block.empty()
         || (block.size() == front.size() + 5
             && std::memcmp(block.data(), front.data(), front.size()) == 0);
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

/// The message id of a retained will. MQTT clients do not get it.
void add_will_id(std::string& block, uint64_t id);
inline constexpr size_t will_id_line_bytes = 45;

/// A message names the shared subscriptions in which the queue group picks its reader, and not the
/// store. `live_groups_of` contains the `live_mark_of` of each.
std::string with_live_groups(std::string_view block, std::span<const std::string> queues);
std::string_view live_groups_of(std::string_view block);
std::string live_mark_of(std::string_view queue);
std::string without_live_groups(std::string_view block);
/// Before the marks of a message that the store is to keep for those groups alone.
inline constexpr char only_for_groups = '!';
/// Leaves only the marks of these queues in `block`. Returns the block of a copy that is only for
/// the groups of the others; empty without any.
std::string split_live_groups(std::string& block, std::span<const std::string> queues);

/// Returns whether a server has also given the message with this block to the session stores.
/// Servers write `Nmqtt-Pub` as the first line and without a blank. A service import adds one blank
/// and `Nats-Request-Info`, and a stream that republishes adds `Nats-Stream`.
bool has_stored_copy(std::string_view block);
/// Rewrites the payload of a NATS client whose block `has_stored_copy`, so that it has none. Header
/// parsers skip the blanks that this adds. If those exceed `max_payload`, the QoS becomes 0.
std::string without_stored_copy(std::string_view payload, int32_t& header_bytes,
                                int64_t max_payload);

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
publish_flags read_flags(std::string_view block);
inline publish_flags flags_of(std::string_view block) {
  if (block.empty() || !is_plain_block(block)) return read_flags(block);
  const auto qos = static_cast<uint8_t>(block[block.size() - 5] - '0');
  return {qos <= 2 ? qos : uint8_t{0}, false};
}
std::optional<int64_t> expiry_of(std::string_view block);

/// Appends the properties of a delivery, but for the expiry. Header lines that are no safe text
/// are left out; false says so.
bool to_properties(std::string_view block, std::string_view reply, std::string& out);

} // namespace troupe::mqtt
