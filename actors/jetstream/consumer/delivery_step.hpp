// How a slice of a consumer's work ends, and what its parts cost.
#pragma once

#include <cstdint>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct delivery_step {
  enum class outcome : std::uint8_t {
    waits,       // for a message, a request, an ack or next_deadline()
    more,        // the budget is spent
    untaken,     // nobody took the delivery: try again in the next turn
    uncommitted, // the next message waits for the disk
    needs_read,  // another thread has to read `sequence`
    damaged,     // `sequence` cannot be read and was passed over
  };
  outcome what = outcome::waits;
  stream_seq sequence{};
};

/// Beside its bytes, a delivery takes this much of a budget.
inline constexpr std::int64_t cost_of_delivery = 512;
inline constexpr std::int64_t cost_of_search_step = cost_of_delivery / 4;

/// An error of the disk may pass, so it costs no message.
inline bool is_gone_or_damaged(const error& why) {
  return why.code == errc::not_found || why.code == errc::malformed;
}

} // namespace troupe::jetstream
