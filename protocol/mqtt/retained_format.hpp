// A retained message as nats-server writes it to `$MQTT_rmsgs`. Pure; records come from any client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::mqtt {

struct retained_source {
  std::string_view node; // the hash of its name
  std::string_view user;
  uint64_t connection = 0; // see `will_condition`; 0 for a will
};

/// The header block of the record, from that of the live message. An empty body deletes.
std::string retained_block(std::string_view subject, std::string_view block, bool is_empty,
                           const retained_source& from);

/// Returns whether that connection may have written the record. Records of nats-server and of
/// release 0.2.0 name none, so any connection may have written those.
bool may_be_of_connection(std::string_view block, uint64_t connection);
std::string without_connection(std::string_view block);

struct retained_value {
  std::string_view body; // empty: a marker of a deletion
  uint8_t qos = 0;
};

/// An old record is JSON; its body is decoded into `buffer`.
retained_value read_retained(std::string_view block, std::string_view body, std::string& buffer);

} // namespace troupe::mqtt
