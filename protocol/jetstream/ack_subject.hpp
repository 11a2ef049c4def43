// The reply subject of a delivered message, on which it is acknowledged. It says which message is
// meant:
//
//   $JS.ACK.<stream>.<consumer>.<deliveries>.<stream seq>.<consumer seq>.<time>.<pending>
//   $JS.ACK.<domain or _>.<account hash>.<stream>.<consumer>. ... .<pending>[.<anything>]
//
// Pure. Reading does not allocate; views into the subject. Clients can send anything here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

struct ack_subject {
  std::string_view domain;  // of the long form alone; `_`: none
  std::string_view account; // ... its hash
  std::string_view stream;
  std::string_view consumer;
  // What is no number reads as the largest one, which no message has.
  uint64_t deliveries = 0;
  uint64_t stream_seq = 0;
  uint64_t consumer_seq = 0;
  int64_t time_ns = 0; // since 1970
  uint64_t pending = 0;
  bool operator==(const ack_subject&) const = default;
};

/// Nothing if it has another shape.
std::optional<ack_subject> parse_ack_subject(std::string_view subject);
/// The same, but leaves the numbers at 0.
std::optional<ack_subject> parse_ack_names(std::string_view subject);

/// Between servers a delivery's reply is `<ack subject>@<subject in the stream>`. Cuts the latter
/// off and returns it; empty for any other reply.
std::string_view take_stream_subject(std::string_view& reply);

/// What the subjects of a consumer's messages have in common, up to the deliveries: written once.
std::string ack_prefix(std::string_view stream, std::string_view consumer);
std::string ack_prefix(std::string_view domain, std::string_view account_hash,
                       std::string_view stream, std::string_view consumer);
/// The same for the replies of flow control: $JS.FC instead of $JS.ACK.
std::string flow_control_prefix(std::string_view ack_prefix);

/// Appends `prefix` and the numbers of `message`.
void append_ack_subject(std::string& out, std::string_view prefix, const ack_subject& message);

} // namespace troupe
