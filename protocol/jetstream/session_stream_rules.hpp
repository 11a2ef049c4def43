// The configuration of the stream that has MQTT sessions. Its records refer to each other, so
// nothing but the session store may remove one. Pure.
#pragma once

#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe {

inline bool is_session_stream(const stream_config& config) {
  return config.name == mqtt::session_stream && config.subjects.size() == 1
         && config.subjects[0] == mqtt::session_stream_subject;
}

/// Fills in what is fixed. Does nothing to other streams.
inline refusal check_session_stream(stream_config& config) {
  if (!is_session_stream(config)) return std::nullopt;
  config.deny_delete = config.deny_purge = true;
  config.allow_rollup_hdrs = false;
  config.discard = discard_policy::new_messages;
  if (config.retention != retention_policy::limits || config.max_age.count() > 0
      || config.max_msgs_per_subject > 0 || config.allow_msg_ttl || config.allow_msg_schedules
      || config.allow_msg_counter || config.mirror || !config.sources.empty()
      || config.subject_transform || config.sealed)
    return invalid_config("only the MQTT session store may add or remove records of this stream: "
                          "limit it with max_bytes, or with the option mqtt.session_expiry");
  return std::nullopt;
}

} // namespace troupe
