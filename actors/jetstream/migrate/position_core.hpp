// Finds the messages that a consumer of nats-server waits for.
//
// The API of a cluster tells only the ack floor, the last delivery and a count. Between the two a
// message is unacknowledged unless the stream has removed it, or a node has seen its ack. The count
// shows whether that leaves too many.
//
// Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::jetstream {

struct found_position {
  storage::consumer_state state;
  std::uint64_t surplus = 0; // of its pending messages, so many were acknowledged
};

/// `kept`: the stream's messages above the floor and up to the last delivery that match the
/// consumer's filters, in order. Their ack waits begin at `now`.
found_position find_position(const moved_consumer& consumer, ack_policy policy,
                             std::vector<std::uint64_t> kept, std::int64_t now);

/// Whether `find_position` will have no surplus, if all acks were seen since the summary `watched`.
bool knows_all_acks(ack_policy policy, const consumer_summary& watched,
                    const consumer_summary& now);

} // namespace troupe::jetstream
