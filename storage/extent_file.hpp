// The file `extent` in the folder of a stream with one replica: how far its segments and its
// consumer log are known to be durable. A file that was deleted or cut short cannot say so itself.
//
// An entry is written after the sync that it tells of, and is never synced. So a crash, a full disk
// or a release that does not know the file leaves it behind or unreadable, but never ahead.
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

std::string extent_path(const std::string& directory);
result<stream_extent> read_extent(file_system& files, const std::string& directory);

/// A failure is no error, since an older entry is still true.
void write_extent(file_system& files, const std::string& directory, const stream_marks& messages);
void write_extent(file_system& files, const std::string& directory, const log_extent& consumers);

} // namespace troupe::storage
