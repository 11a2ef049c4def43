// The streams and subjects by which servers keep MQTT sessions and retained messages. Pure.
#pragma once

#include <string>
#include <string_view>

namespace troupe::mqtt {

inline constexpr std::string_view session_stream = "$MQTT_store";
/// A stream has to have a subject. This one takes no messages.
inline constexpr std::string_view session_stream_subject = "$MQTT.store";
inline constexpr std::string_view retained_stream = "$MQTT_rmsgs";
inline constexpr std::string_view retained_prefix = "$MQTT.rmsgs.";
/// nats-server delivers QoS 1 and 2 from a stream on these subjects alone.
inline constexpr std::string_view copy_prefix = "$MQTT.msgs.";

inline constexpr std::string_view store_prefix = "$MQTT.store.";
inline constexpr std::string_view channel_prefix = "$MQTT.node.";
inline constexpr std::string_view nameless_store_prefix = "$MQTT.store._.";

inline std::string store_prefix_of(std::string_view domain) {
  return domain.empty() ? std::string(nameless_store_prefix)
                        : std::string(store_prefix).append(domain) + '.';
}

// The last tokens of a store's subjects.
inline constexpr std::string_view partition_token = "0";
inline constexpr std::string_view pages_token = "retained";
inline constexpr std::string_view inquiry_token = "sessions";

/// Only servers publish here, and imports pass none of it on.
constexpr bool is_channel_subject(std::string_view subject) {
  return subject.starts_with(store_prefix) || subject.starts_with(channel_prefix);
}

} // namespace troupe::mqtt
