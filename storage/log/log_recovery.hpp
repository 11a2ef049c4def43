// Reads the node's log at a start, and tells a torn write from damage. It changes no file.
//
// Cost: reads and sums each part, one at a time, and the drafted messages behind the checkpoints.
// Safe on any bytes. Errors are those of the disk, a newer format, and a key that does not fit;
// damage is a finding.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/log/draft_files.hpp"
#include "storage/log/group_table.hpp"
#include "storage/log/log_directory.hpp"

namespace troupe::storage {

struct recovered_log {
  group_table table;
  log_format::members_by_group members;
  log_key key;
  std::deque<log_part> parts;    // from the oldest needed one on
  std::vector<uint64_t> retired; // parts that a crash has left behind
  uint64_t next_frame = 1;
  uint64_t unsynced_from = 0; // in the last part that has frames
  /// The last parts with a record of such a kind, and with bodies that are not encrypted; 0: none.
  uint64_t last_forget = 0, last_drop = 0, last_plain = 0;
  std::map<uint64_t, kept_draft> drafts; // by salt
  /// The names of the files that are damaged or missing.
  std::set<std::string> damaged;
};

/// Adds its findings to the directory's notes.
result<recovered_log> recover_log(log_directory& directory);

} // namespace troupe::storage
