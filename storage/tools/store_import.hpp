// Copies the streams and consumers of a stopped nats-server into a store. Waits for the disk.
#pragma once

#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/tools/inspection.hpp"

namespace troupe::storage {

/// `from` is nats-server's store_dir or the folder `jetstream` in it, and is only read. A stream
/// appears when it is complete, and one that the store has already is left out: an interrupted
/// import can be repeated.
result<void> import_store(const tool_context& tool, file_system& source, const std::string& from);

} // namespace troupe::storage
