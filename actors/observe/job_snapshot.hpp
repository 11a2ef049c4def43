// The dead letters and the keys of a consumer, for monitoring.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::observe {

struct job_snapshot {
  std::uint64_t stored_letters = 0, lost_letters = 0; // since the consumer began to send them here
  std::uint64_t waiting_letters = 0;
  std::uint64_t held_keys = 0, held_messages = 0;
  bool lacks_letter_target = false; // no other stream would get a letter
  /// Whether a subject so far had all tokens of `troupe.order_by`, and whether one lacked some.
  bool has_seen_key = false, has_missed_key = false;
};

/// A key whose messages wait.
struct held_key {
  std::string key;
  std::uint64_t waiting = 0;
  std::uint64_t sequence = 0;   // of its message without an ack, or else of its next one
  std::uint32_t deliveries = 0; // of that message
};

} // namespace troupe::observe
