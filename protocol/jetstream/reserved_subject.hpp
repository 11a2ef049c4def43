// Subjects to which JetStream never publishes on behalf of a user. Pure.
#pragma once

#include <string_view>

#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

/// True for the API, acks, advisories, MQTT's channels and the replies of services and gateways. A
/// message from the server to one of them would bypass the permissions of the user who chose the
/// destination.
inline bool is_forbidden_destination(std::string_view subject) {
  if (subject.starts_with("_R_.") || subject.starts_with("_GR_.")) return true;
  if (mqtt::is_channel_subject(subject)) return true;
  if (!subject.starts_with("$JS.")) return false;
  const std::string_view area = token_at(subject, 2);
  return area == "API" || area == "ACK" || area == "FC" || area == "SNAPSHOT" || area == "EVENT"
         || token_at(subject, 3) == "API";
}

} // namespace troupe
