// Stages the effects of entries and slices in a follower's store.
//
// A committed sequence never changes its content, and a removed message never returns. So an effect
// that the store has already, from a transfer, changes no message.
//
// Needs no read. On the stream's reactor.
#pragma once

#include <string>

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

/// Stages a message, a skip, a removal, an erasure, an id or `first`. Errors: `malformed` for
/// another kind; `io_failed` if the store lacks sequences before it, or has the message under
/// another subject.
result<void> apply_effect(stream_store& store, const format::effect& effect,
                          const apply_listener& listener);

} // namespace troupe::storage
