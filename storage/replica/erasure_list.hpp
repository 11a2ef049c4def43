// The latest erasures of a replicated stream, for replicas that miss their entries: a slice only
// says that a message is gone.
//
// They are an entry of `stream_metadata`. So all replicas have the same
// list, and each snapshot carries it.
//
// No I/O. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "storage/consumer/consumer_replay.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::storage {

/// The list has the latest so many, and at most twice as many and those of one entry.
inline constexpr std::uint64_t least_listed_erasures = 50'000;

struct listed_erasure {
  stream_seq sequence{};
  raft::log_index entry{};
};

/// On a leader, once for an entry: stages the changes of the list. O(consumers).
void list_erasures(consumer_log& log, std::span<const stream_seq> erased, raft::log_index entry);
/// Reads the list from the consumers of an entry or snapshot. O(pending messages of all consumers).
std::vector<listed_erasure> listed_erasures(const consumer_replay& consumers);

} // namespace troupe::storage
