// Stages the effects of entries and slices in a follower's store.
//
// A committed sequence never changes its content, and a removed message never returns. So an effect
// that the store has already, from a transfer, changes no message.
//
// On the stream's reactor.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/replica_files.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

format::store_digest digest_of(const stream_store& store);
/// `io_failed` with both digests, unless they are equal.
result<void> compare_digest(const stream_store& store, const format::store_digest& leader);

/// Takes the last time from the leader too, unless a transfer has brought the store beyond it.
void set_store_mark(stream_store& store, raft::log_position at, const format::store_digest& leader);

/// Returns nothing unless the effect is a well-formed `cold`.
std::optional<cold_change> cold_change_of(const format::effect& effect);
/// Returns the message that a removal of cold messages erases, or else 0; nothing for other
/// effects.
std::optional<stream_seq> cold_erasure_of(const format::effect& effect);

/// Lists the removals of an entry, as far as it can be decoded. The views point into it.
std::vector<planned_removal> removals_of(std::string_view entry);

/// Stages a message, a skip, a removal, an erasure, an id or `first`. Errors: `malformed` for
/// another kind; `io_failed` if the store lacks sequences before it, or has the message under
/// another subject. A paged store has to be within stream_store::with_pages_for() for a removal.
result<void> apply_effect(stream_store& store, const format::effect& effect,
                          const apply_listener& listener);

} // namespace troupe::storage
