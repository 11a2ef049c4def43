// The subjects that no client may use, whatever its permissions and its protocol. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "actors/routing/live_marker.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe {

/// `subject` is not empty. Only the system account publishes to the subjects of Raft groups.
inline bool is_reserved_subject(std::string_view subject, bool in_system_account) {
  return (subject[0] == '_' || subject[0] == '$')
         && (subject.starts_with("_GR_.") || subject.starts_with("$GR.")
             || is_private_subject(subject) || mqtt::is_channel_subject(subject)
             || (subject.starts_with("$NRG.") && !in_system_account));
}

inline bool is_reserved_reply(std::string_view reply) {
  static constexpr std::array<std::string_view, 7> prefixes{
      "_R_.", "$JS.", "_GR_.", "$GR.", private_prefix, mqtt::store_prefix, mqtt::channel_prefix};
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [&](std::string_view prefix) { return reply.starts_with(prefix); });
}

inline bool is_reserved_filter(std::string_view filter, std::string_view queue) {
  return queue == "_sys_" || is_handover_group(queue) || routing::is_marker_group(queue)
         || is_private_subject(filter);
}

} // namespace troupe
