// The file `extent` in the folder of a stream with one replica: how far its segments and its
// consumer log are known to be durable. A file that was deleted or cut short cannot say so itself.
//
// An entry is written after the sync that it tells of, and is never synced. So a crash, a full disk
// or a release that does not know the file leaves it behind or unreadable, but never ahead.
//
// An empty stream parks the numbers in the name of an empty file, which takes no block of the disk.
// A change of that name costs more than a write, so a stream with messages uses `extent` itself.
//
// Waits for the disk. One thread at a time for each folder. Safe on any bytes.
#pragma once

#include <cstdint>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/segment/segment.hpp"

namespace troupe::storage {

/// How a stream treats files that end before their extent.
enum class extent_rule : uint8_t {
  none,   // it keeps no extent: a replica has its group's checkpoint instead
  report, // a mirror, which asks its origin for the same sequences again
  skip,   // it reports the missing sequences, and does not give them again
};

struct log_extent {
  uint32_t salt = 0;
  uint64_t durable = 0; // 0: there is no log
};

/// A missing or damaged entry has the values of a new stream.
struct stream_extent {
  stream_marks messages;
  log_extent consumers;
};

result<stream_extent> read_extent(file_system& files, const std::string& directory);

/// A failure does not stop the stream, since an older entry is still true.
result<void> write_extent(file_system& files, const std::string& directory,
                          const stream_marks& messages);
result<void> write_extent(file_system& files, const std::string& directory,
                          const log_extent& consumers);
/// Frees the block of the file until the stream has messages again.
void park_extent(file_system& files, const std::string& directory);
void remove_extent(file_system& files, const std::string& directory);

} // namespace troupe::storage
