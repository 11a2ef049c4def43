// Fast batches: the reply subject `<inbox>.<id>.<window>.<ok|fail>.<sequence>.<operation>.$FI` of
// their messages, and the answers before the final PubAck.
//
// Pure. Parsing allocates nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"

namespace troupe {

struct fast_batch_reply {
  enum class operation : uint8_t {
    start,
    append,
    commit,
    end, // commits without storing this message
    ping,
  };
  std::string_view id;
  uint64_t max_window = 0; // messages per ack
  bool allows_gaps = false;
  uint64_t seq = 0; // in the batch, from 1
  operation what = operation::start;
  bool operator==(const fast_batch_reply&) const = default;
};

inline bool is_fast_batch_reply(std::string_view reply) {
  return reply.size() > 4 && reply.ends_with(".$FI");
}
std::optional<fast_batch_reply> parse_fast_batch_reply(std::string_view reply);
/// A service import replaces the reply subject; it keeps that of a fast batch in
/// `Nats-Request-Info`. Empty if `headers` have none.
std::string imported_fast_batch_reply(std::string_view headers);

/// All up to `seq` is committed; the next ack follows `window` messages later.
std::string fast_batch_ack(uint64_t seq, uint64_t window);
std::string fast_batch_gap(uint64_t expected, uint64_t seq);
std::string fast_batch_error(uint64_t seq, const api_error& why);

} // namespace troupe
