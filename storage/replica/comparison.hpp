// Compares a replica's own messages with the leader's, before a transfer builds on them.
//
// A slice ends with a *sample*: its newest message that the follower has already. A message has its
// time to the nanosecond, so two replicas with an equal sample have one history up to there.
//
// On the stream's reactor. Safe on any bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/replica/replica_files.hpp"

namespace troupe::storage {

/// For the result of `read_slice` with these arguments. If the sample is not in memory, the slice
/// becomes an empty one that needs that read. Errors as for `read_slice`.
result<void> add_sample(const stream_store& store, stream_seq from, stream_seq theirs,
                        transfer_slice& slice);

struct slice_comparison {
  std::string difference{}; // for operators; empty: none
  std::optional<stream_seq> needs_read{};
};

/// Before the slice of the sequences from `from` to before `next` is applied. `is_behind`: the
/// leader has all changes that the store has, so the store must lack none of the leader's earlier
/// messages. Errors: the slice is malformed, or the store's message cannot be read.
result<slice_comparison> compare_slice(const stream_store& store, std::string_view slice,
                                       stream_seq from, stream_seq next, bool is_behind);
/// The same for the first and the last sequence of a store that is behind.
std::string compare_snapshot(const stream_store& store, std::string_view snapshot);

} // namespace troupe::storage
