// The queue groups in which replicated streams and the gates of the API subscribe. Exactly one
// server takes each message, also while a leader hands over and two subscribe.
//
// Troupe never draws a member of such a group at random, and clients cannot join one. To
// nats-server it is an ordinary group.
#pragma once

#include <string_view>

namespace troupe {

inline constexpr std::string_view handover_group_prefix = "_sys_.";
/// Stands for the group of a stream that the sender has not heard of yet. The receiver gives the
/// message to all handover groups that match.
inline constexpr std::string_view any_handover_group = "_sys_.*";
/// The gates' group; the option `domain` follows as a further token.
inline constexpr std::string_view gate_group = "_sys_.api";
/// Of gates that only refuse their own node's clients. No other server hears of it.
inline constexpr std::string_view local_gate_group = "_sys_..local";

constexpr bool is_handover_group(std::string_view queue) {
  return queue.starts_with(handover_group_prefix);
}

} // namespace troupe
