// The thread of a hidden stream: takes nats-server's snapshot, follows its tail, and obeys the
// `copy_order`s on a private subject of the account.
#pragma once

#include "actors/jetstream/backup/restore_receiver.hpp"
#include "actors/routing/internal_client.hpp"
#include "actors/session/link_census.hpp"

namespace troupe::jetstream {

/// Answers the job's request with that subject. Returns when the files are durable and closed and
/// the stream is to be served, or with a `failure`.
void copy_foreign_stream(restore_job& job, const routing::internal_handle& listener,
                         const link_census& census);

} // namespace troupe::jetstream
