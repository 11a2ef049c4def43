// Finds the messages that a consumer of nats-server waits for.
//
// The API of a cluster tells only the ack floor, the last delivery and a count. Between the two a
// message is unacknowledged unless the stream has removed it, or a node has seen its ack. The count
// shows whether that leaves too many.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::jetstream {

struct found_position {
  storage::consumer_state state;
  std::uint64_t surplus = 0; // of its pending messages, so many were acknowledged
};

std::uint64_t deliveries_above_floor(const consumer_summary& of);

/// The last `most` of these sorted sequences, less those whose ack a node has seen.
std::vector<std::uint64_t> without_seen_acks(const moved_consumer& consumer, ack_policy policy,
                                             std::vector<std::uint64_t> sequences,
                                             std::uint64_t most);

/// `kept`: the stream's messages above the floor and up to the last delivery that match the
/// consumer's filters, in order. Their ack waits begin at `now`.
found_position find_position(const moved_consumer& consumer, ack_policy policy,
                             std::vector<std::uint64_t> kept, std::int64_t now);

/// Adds them as exhausted messages. They are sorted, and lie before the pending ones.
void add_failed_jobs(storage::consumer_state& state, std::span<const std::uint64_t> failed,
                     std::int64_t max_deliver);

/// Whether `find_position` will have no surplus, if all acks were seen since the summary `watched`.
bool knows_all_acks(ack_policy policy, const consumer_summary& watched,
                    const consumer_summary& now);

} // namespace troupe::jetstream
