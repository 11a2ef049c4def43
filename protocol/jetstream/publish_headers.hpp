// What the headers of a published message ask of the stream that it comes to.
//
// Pure. One pass over the block, without allocation; the views point into the block. Of equal keys
// the first counts. A number or duration that cannot be read is kept as the value with which the Go
// server goes on.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe {

enum class rollup_kind : uint8_t {
  none,
  subject, // removes what is older on the message's subject
  all,     // ... in the stream
  invalid, // error 10111, `rollup value invalid: "..."`
};

/// How long a message lives. Error 10165 if it is invalid, 10166 if the stream allows none.
struct message_ttl {
  enum class kind : uint8_t { none, seconds, never, invalid };
  kind what = kind::none;
  int64_t seconds = 0;
  bool operator==(const message_ttl&) const = default;
};
message_ttl parse_message_ttl(std::string_view text);

/// Nats-Schedule and what goes with it. Not empty if any of them is there.
struct schedule_headers {
  std::optional<std::string_view> schedule, target, source, ttl, rollup, time_zone;
  std::optional<std::string_view> scheduler, next; // together: end a schedule
  bool operator==(const schedule_headers&) const = default;
};

/// Of an atomic batch.
struct batch_headers {
  std::optional<std::string_view> id, sequence, commit;
  bool operator==(const batch_headers&) const = default;
};

struct publish_headers {
  std::string_view msg_id;               // Nats-Msg-Id; empty: none
  std::string_view expected_stream;      // error 10060 if it has another name
  std::string_view expected_last_msg_id; // 10070
  /// 10071. What is no number reads as the largest one, which no stream has.
  std::optional<uint64_t> expected_last_seq;
  std::optional<uint64_t> expected_last_subject_seq;
  /// The subject whose last sequence is meant, if not the message's; 10193 without a sequence.
  std::string_view expected_subject;
  rollup_kind rollup = rollup_kind::none;
  std::string_view rollup_text;
  message_ttl ttl;
  std::string_view increment;     // Nats-Incr of a counter; empty: none
  std::string_view stream_source; // error 10227 if a client sends it
  schedule_headers schedule;
  batch_headers batch;
  /// Nats-Request-Info, which a service import adds, is there: the stream stores the message
  /// without it.
  bool has_request_info = false;
  bool has_trace_destination = false;

  bool operator==(const publish_headers&) const = default;
};

/// `block`: the whole header block, or nothing.
publish_headers read_publish_headers(std::string_view block);

} // namespace troupe
