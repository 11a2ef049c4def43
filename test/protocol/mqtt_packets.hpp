// Packets as a client writes them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/decoder.hpp"
#include "protocol/mqtt/encoder.hpp"

namespace troupe::test {

inline std::string mqtt_packet(mqtt::packet_type type, std::string_view body = {}) {
  std::string out(1, static_cast<char>(static_cast<unsigned>(type) << 4 | mqtt::fixed_flags(type)));
  mqtt::append_varint(out, body.size());
  return out.append(body);
}

inline std::string mqtt_properties(std::initializer_list<mqtt::property> all) {
  std::string block;
  for (const mqtt::property& one : all)
    mqtt::append_property(block, one);
  return block;
}

struct mqtt_connect {
  mqtt::version level = mqtt::version::v3_1_1;
  std::string client_id = "c";
  uint16_t keep_alive_s = 0;
  std::string properties{};
  std::optional<std::string> will_topic{};
  bool clean_start = true, will_retain = false;

  std::string packet() const {
    const bool is_new = level == mqtt::version::v5;
    std::string body;
    mqtt::append_data(body, "MQTT");
    body +=
        {static_cast<char>(level),
         static_cast<char>((will_retain ? 32 : 0) | (will_topic ? 4 : 0) | (clean_start ? 2 : 0))};
    mqtt::append_number(body, keep_alive_s, 2);
    if (is_new) mqtt::append_varint(body, properties.size());
    mqtt::append_data(body.append(properties), client_id);
    if (will_topic) {
      if (is_new) body += '\0';
      mqtt::append_data(body, *will_topic);
      mqtt::append_data(body, "gone");
    }
    return mqtt_packet(mqtt::packet_type::connect, body);
  }
};

inline std::string mqtt_publish(mqtt::publish_head head, std::string_view payload = {}) {
  head.payload_bytes = payload.size();
  std::string out(head.packet_bytes() - payload.size(), '\0');
  head.write(out.data());
  return out.append(payload);
}

/// Without `options`, an UNSUBSCRIBE.
inline std::string mqtt_subscribe(mqtt::version level, std::string_view filter,
                                  std::optional<char> options, std::string_view properties = {}) {
  std::string body{'\0', '\1'};
  if (level == mqtt::version::v5) mqtt::append_varint(body, properties.size());
  mqtt::append_data(body.append(properties), filter);
  if (options) body += *options;
  return mqtt_packet(options ? mqtt::packet_type::subscribe : mqtt::packet_type::unsubscribe, body);
}

} // namespace troupe::test
