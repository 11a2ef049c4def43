// How servers know that a shared subscription of MQTT has live members, which no store serves.
//
// Each live member has a marker: a second subscription, which takes no message and travels as any
// interest does. The store leaves out the messages of a group with a marker, so a marker too many
// loses messages, while a missing one only doubles them. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/subscription.hpp"
#include "protocol/peer/hop_marker.hpp"

namespace troupe::routing {

class shard_core;

/// A marker has its member's subject and queue group, each behind this prefix.
inline constexpr std::string_view live_marker_prefix = "$MQTT.live.";

constexpr bool is_shared_group(std::string_view queue) { return queue.starts_with("$share/"); }
constexpr bool is_marker_group(std::string_view queue) {
  return queue.starts_with(live_marker_prefix);
}
inline std::string with_marker_prefix(std::string_view name) {
  return std::string(live_marker_prefix).append(name);
}

/// A declined message is drawn again among the markers, whose members may read it. Those can
/// decline too (no echo, closing), so the later hops draw among all members.
constexpr bool follows_markers(std::string_view queue, uint8_t hops) {
  return hops > 0 && hops <= max_queue_hops / 2 && is_shared_group(queue);
}
/// The markers of that shared group. Safe within a match.
queue_members markers_of(const shard_core& shard, std::string_view subject, std::string_view queue);

/// The shared groups with both a member and a marker for the subject. Never within a match.
std::vector<std::string> live_groups_in(shard_core& shard, std::string_view subject);

} // namespace troupe::routing
