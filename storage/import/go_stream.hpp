// Copies the messages of one stream of nats-server into a store, with their sequences and times.
//
// Waits for the disk. Holds one block in memory at a time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

/// `directory` has the folder `msgs`, and is only read. `into` is new and begins at sequence 1; its
/// jobs run here, and all is durable at the end. The result names each damaged file: its readable
/// part was copied.
result<std::vector<std::string>> copy_go_messages(file_system& files, const std::string& directory,
                                                  std::string_view stream, stream_store& into);

} // namespace troupe::storage
