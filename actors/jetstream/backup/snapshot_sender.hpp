// Sends the archive of a running stream to a client, as fast as the client acknowledges its chunks.
//
// The stream keeps its state of one instant (stream_snapshots.hpp) and hands out the places of
// messages; this thread reads and compresses them. An archive has all of them, or lacks its end.
#pragma once

#include <caf/actor_system.hpp>

#include "actors/jetstream/backup/transfer.hpp"
#include "actors/jetstream/stream/stream_messages.hpp"
#include "protocol/jetstream/backup_requests.hpp"

namespace troupe::jetstream {

/// Answers the request, too. Returns when the last chunk is sent or the transfer has failed.
void send_snapshot(caf::actor_system& system, const stream_handle& stream,
                   const snapshot_request& asked, const transfer& of);

} // namespace troupe::jetstream
