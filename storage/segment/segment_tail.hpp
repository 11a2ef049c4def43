// Finds the segments of a stream after a start, and cuts off the job that a crash interrupted.
//
// Each frame says up to where its file was durable when it was written. Behind the last such place
// only whole, intact jobs count: the first other one was never confirmed, and goes with all that
// follows. Damage before that place is never cut off.
//
// Waits for the disk. Safe on any bytes.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

struct repaired_segments {
  std::vector<segment_file> segments; // in order, and durable
  uint64_t cut_bytes = 0;
  bool is_vouched = true;         // no record stands behind the last durable offset
  std::vector<uint64_t> groups{}; // whose lists are there; they may be stale
  std::set<std::string> lists{};  // the paths of the cold segments' list files, likewise
  bool has_cold_log = false;
};

/// Also removes unfinished and replaced files. Changes nothing if it refuses a file.
result<repaired_segments> repair_tail(const stream_files& files);

} // namespace troupe::storage
