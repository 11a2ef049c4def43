// The properties of MQTT 5. One table says how each is encoded, and in which of a client's packets
// it may stand. Pure; views point into the packet.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/wire.hpp"

namespace troupe::mqtt {

enum class property_id : uint8_t {
  payload_format = 0x01,
  message_expiry = 0x02,
  content_type = 0x03,
  response_topic = 0x08,
  correlation_data = 0x09,
  subscription_id = 0x0B,
  session_expiry = 0x11,
  assigned_client_id = 0x12,
  authentication_method = 0x15,
  authentication_data = 0x16,
  request_problem_information = 0x17,
  will_delay = 0x18,
  request_response_information = 0x19,
  server_reference = 0x1C,
  reason_string = 0x1F,
  receive_maximum = 0x21,
  topic_alias_maximum = 0x22,
  topic_alias = 0x23,
  maximum_qos = 0x24,
  retain_available = 0x25,
  user_property = 0x26,
  maximum_packet_size = 0x27,
};

/// Where a client sends properties.
enum class property_place : uint8_t {
  connect,
  will,
  publish,
  ack,
  subscribe,
  unsubscribe,
  disconnect
};

struct property {
  property_id id{};
  uint32_t number = 0;
  std::string_view data{};  // text or bytes; of a user property its name
  std::string_view value{}; // of a user property
};

/// A block of properties without its length, which `read_properties` has checked or
/// `append_property` has written.
class properties {
public:
  properties() = default;
  explicit properties(std::string_view block) : block_(block) {}

  bool empty() const { return block_.empty(); }
  std::optional<property> find(property_id id) const;
  uint32_t number_or(property_id id, uint32_t otherwise) const {
    const auto found = empty() ? std::nullopt : find(id);
    return found ? found->number : otherwise;
  }
  /// Takes the first one off; the block must not be empty.
  property pop();

private:
  std::string_view block_;
};

/// Reads the length and the block, and checks each property against the table.
flaw read_properties(wire_reader& in, property_place place, properties& out);

void append_property(std::string& block, const property& one);

} // namespace troupe::mqtt
