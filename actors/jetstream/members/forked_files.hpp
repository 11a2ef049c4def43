// Moves the files of a member that has forked to the quarantine, and lets it begin empty and in
// doubt. Nothing is deleted. After a crash in between the member finds the difference again.
//
// Disk jobs of the manager, while the group has no member. They do nothing without a fork.
#pragma once

#include <string>

#include "actors/jetstream/manager/node_storage.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

result<void> quarantine_forked_stream(node_storage& node, const storage::stream_meta& meta,
                                      const storage::store_options& options);
result<void> quarantine_forked_catalog(node_storage& node, const std::string& path);

} // namespace troupe::jetstream
