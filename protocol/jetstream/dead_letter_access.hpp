// A consumer publishes its dead letters for the user who has chosen their subject, so that user
// needs the right to publish there.
//
// Only the server of the user's connection knows the permissions, and only the stream knows whether
// the request changes the subject. So the first marks the request, and the second refuses it. A
// forged mark only takes rights away.
//
// `troupe redrive` publishes for the sender of a letter in the same way. So a message that poses as
// a letter gets a mark on its way into the account, unless its sender may publish to its origin.
//
// Pure, and safe on any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Cheap enough for each message. Any prefix counts, since another server may map it to the API.
inline bool may_be_consumer_call(std::string_view subject) {
  return subject.find("CONSUMER.") != std::string_view::npos;
}

/// By any prefix, too.
bool is_consumer_creation(std::string_view subject);

/// The subject for dead letters, if the message creates or updates a consumer with one.
/// `header_bytes` is -1 without headers.
std::string requested_dead_letter(std::string_view subject, std::string_view payload,
                                  std::int32_t header_bytes);

/// The payload with the mark that its sender may not publish there. Updates `header_bytes`.
/// A leaf node closes its connection over a payload beyond `max_payload`, so such a one becomes a
/// short text, which the API refuses as invalid JSON.
std::string deny_dead_letter(std::string_view payload, std::int32_t& header_bytes,
                             std::int64_t max_payload);

/// False for a marked request, and for one that has come through an import or from MQTT.
bool may_choose_dead_letter(std::string_view headers);

/// The subject to which a redrive would publish this message. Nothing: it does not pose as a dead
/// letter. Empty: it names several, or one that permissions cannot judge.
std::optional<std::string_view> claimed_origin(std::string_view headers);

/// The payload of a message that has a `claimed_origin`, with `dead_claimed_header`. Updates
/// `header_bytes`. If that would exceed `max_payload`, the header of the origin gets this name.
std::string mark_claimed_origin(std::string_view payload, std::int32_t& header_bytes,
                                std::int64_t max_payload);

} // namespace troupe
