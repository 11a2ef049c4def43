// Copies the streams and consumers of a stopped nats-server into a store. Waits for the disk.
#pragma once

#include <cstdint>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/tools/inspection.hpp"

namespace troupe::storage {

/// For a stream that the store has already, and that differs from nats-server's.
enum class on_difference : uint8_t {
  report,
  replace, // the store's stream moves to a store of its own in `replaced/`
};

struct import_options {
  on_difference policy = on_difference::report;
  bool is_forced = false; // goes on without the changes that a crashed server would recover
};

/// `from` is nats-server's store_dir or the folder `jetstream` in it, and is only read. A stream
/// appears when it is complete and has been read back, so an interrupted import can be repeated.
/// One that the store has already is compared, and gets the consumers that it lacks.
/// `replace` is refused for a server of a cluster: it would drop the consumers of the others.
result<void> import_store(const tool_context& tool, file_system& source, const std::string& from,
                          import_options options);

} // namespace troupe::storage
