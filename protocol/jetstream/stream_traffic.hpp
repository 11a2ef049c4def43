// The messages to a stream that pass no gate of the API: acks, answers to flow control, pulls and
// direct gets.
//
// Pure, without allocation.
#pragma once

#include <string_view>

#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

/// Empty for any other subject.
inline std::string_view stream_of_traffic(std::string_view subject) {
  if (!subject.starts_with("$JS.")) return {};
  if (const auto ack = parse_ack_subject(subject)) return ack->stream;
  // The long form has a domain and an account before the stream.
  if (subject.starts_with("$JS.FC.")) return token_at(subject, num_tokens(subject) == 7 ? 5 : 3);
  if (!subject.starts_with("$JS.API.")) return {};
  const api_subject what = parse_api_subject(subject);
  const bool is_read = what.call == api_call::consumer_next || what.call == api_call::direct_get;
  return is_read ? what.stream : std::string_view{};
}

} // namespace troupe
