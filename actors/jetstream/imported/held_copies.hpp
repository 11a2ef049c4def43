// This node's imported copies of replicated streams. Each stays closed until it has the consumers
// of the other copies, or is dropped for one of them: else each node would take publishes.
//
// Disk jobs of the manager.
#pragma once

#include <string>
#include <vector>

#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/jetstream/manager/slot_orders.hpp"

namespace troupe::jetstream {

/// At the start: sets `held`, unless the stream is no such copy or has nothing to wait for.
void load_import_hold(const node_storage& store, bool is_clustered, local_stream& stream);
/// Those whose names follow `after`.
result<consumer_page> held_consumers(const node_storage& store, const local_stream& stream,
                                     const std::string& after);
/// Gives it its consumers and its number of replicas. May be repeated after a crash.
result<storage::stream_meta> complete_held_copy(const node_storage& store,
                                                const local_stream& stream,
                                                std::vector<storage::stored_consumer> theirs);
/// A release that does not know the file `origin` may have served the stream.
bool is_as_imported(const node_storage& store, const local_stream& stream);

} // namespace troupe::jetstream
