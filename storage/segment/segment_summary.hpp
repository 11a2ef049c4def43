// All that the index needs to know of one segment, with its subjects sorted.
//
// A start merges the summaries of all segments. That of a full, intact segment is kept in
// `<n>.idx`; the file is a cache, and the segment is scanned if it is missing, stale or damaged.
//
// Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/segment/segment.hpp"
#include "storage/segment/segment_file.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

struct segment_damage {
  uint64_t offset = 0;
  size_t size = 0;
  std::optional<stream_seq> claimed; // if it has the head of a record
  sequence_range lost;
};

struct segment_summary {
  static constexpr int64_t never = std::numeric_limits<int64_t>::min();

  uint64_t end = 0; // of the last frame
  bool is_closed = false;
  stream_marks marks;
  std::optional<raft::log_position> mark; // the last one
  int64_t newest = 0;                     // the highest time of a message
  int64_t newest_with_headers = never;    // ... of one with headers, or of a record of ids
  std::vector<sequence_range> removed;    // joined; here or in earlier segments
  std::vector<sequence_range> erased;     // those of them whose bytes are overwritten
  /// Numbers for each message: sequences and bytes since the one before, twice its size and 1 for
  /// headers, distance to the next one of its subject.
  std::string messages;
  /// For each subject: bytes in common with the one before, the rest with its size, number of
  /// messages, distance of the first from the segment's first sequence, of the last from the first.
  std::string subjects;
  std::vector<segment_damage> damage; // not stored
  bool has_id_files = false;          // as a frame says; not stored
};

/// Decrypts `bytes` in place. `unsupported` if a newer release wrote the segment.
result<segment_summary> scan_segment(std::string& bytes, const segment_file& segment,
                                     const data_key* key);
/// The same for a file that is not compressed, through a small buffer. Waits for the disk.
result<segment_summary> scan_plain_segment(file& from, const segment_file& segment,
                                           const data_key* key, size_t window_bytes = 512 << 10);

std::string encode_summary(const segment_summary& summary, const segment_file& segment,
                           const data_key* key);
/// Nothing unless it is an intact summary of just this segment.
std::optional<segment_summary> decode_summary(std::string bytes, const segment_file& segment,
                                              const data_key* key);

} // namespace troupe::storage
