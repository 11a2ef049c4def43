// The requests under $JS.API.CONSUMER that a stream answers: all but MSG.NEXT. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/consumer_limits.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "protocol/jetstream/api_subject.hpp"

namespace troupe::jetstream {

struct consumer_call {
  api_subject subject;
  std::string_view headers, body;
  const stream_facts& facts;
  const consumer_limits& limits;
  std::int64_t now;
};

struct consumer_answer {
  std::string body;
  /// It confirms a change, so it waits until the consumer log is committed.
  bool confirms_change = false;
  std::string headers{};
  /// Nothing has changed; repeat the call once another thread has read this message.
  std::optional<stream_seq> needs_read{};
};

inline bool is_consumer_call(api_call call) {
  return call >= api_call::consumer_create && call <= api_call::consumer_leader_stepdown;
}

consumer_answer serve_consumer_call(const consumer_call& call, consumer_set& consumers);

} // namespace troupe::jetstream
