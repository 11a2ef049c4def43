// Finds a cluster's store whose protocol level is below the floor, without changing it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/jetstream/manager/storage_setup.hpp"
#include "config/options.hpp"
#include "protocol/raft/ids.hpp"
#include "storage/meta_format.hpp"

namespace troupe::jetstream {

struct low_store {
  std::string directory;
  storage::store_identity identity;
  raft::membership members;   // of the meta group; empty if their file is missing or damaged
  std::shared_ptr<void> lock; // keeps other processes out of the store
};

/// Returns nothing for any other store, also if `store.meta` cannot be read: `node_storage::open`
/// repairs or reports that. Waits for the disk.
result<std::optional<low_store>> find_low_store(const config::server_options& options,
                                                const storage_setup& setup);

} // namespace troupe::jetstream
