// The packets that a client sends. Each function takes a whole frame of its type, and checks all
// that the standards say of that packet alone. Pure; views point into the frame.
#pragma once

#include <optional>
#include <string_view>

#include "protocol/mqtt/properties.hpp"

namespace troupe::mqtt {

/// A PUBLISH, or the will of a CONNECT. Whether the topic has wildcards shows in `to_subject`.
struct publish_packet {
  std::string_view topic{}, payload{};
  properties props{};
  packet_id id{};
  uint8_t qos = 0;
  bool retain = false;
};

struct connect_packet {
  /// Set as soon as it is known, also if a flaw follows.
  std::optional<version> level;
  bool is_v3_1 = false;   // `level` is then 3.1.1, whose packets have the same fields
  bool is_bridge = false; // the top bit of the level, which Mosquitto's bridges set below MQTT 5
  bool clean_start = false;
  uint16_t keep_alive_s = 0;
  properties props;
  std::string_view client_id, user, password;
  std::optional<publish_packet> will;
};

/// PUBACK, PUBREC, PUBREL, PUBCOMP.
struct ack_packet {
  packet_id id{};
  reason code = reason::success;
};

struct subscription_options {
  uint32_t id = 0; // 0: none
  uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;

  bool operator==(const subscription_options&) const = default;
};

enum class retain_handling : uint8_t { always, if_new, never };

struct filter_request {
  std::string_view filter;
  subscription_options options;
  retain_handling sends_retained = retain_handling::always;
};

/// SUBSCRIBE or UNSUBSCRIBE, with at least one filter.
struct filter_packet {
  packet_id id{};
  uint32_t subscription_id = 0;
  bool has_options = false;
  std::string_view list{};

  /// Takes the first request off a `list` that is not empty.
  filter_request pop();
};

struct disconnect_packet {
  reason code = reason::success;
  properties props{};
};

flaw decode_connect(const frame& in, connect_packet& out);
flaw decode_publish(const frame& in, version level, publish_packet& out);
flaw decode_ack(const frame& in, version level, ack_packet& out);
flaw decode_filters(const frame& in, version level, filter_packet& out);
flaw decode_disconnect(const frame& in, version level, disconnect_packet& out);

} // namespace troupe::mqtt
