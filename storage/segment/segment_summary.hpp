// All that the index needs to know of one segment, with its subjects sorted.
//
// A scan yields it. That of a full, intact segment is kept as its index file
// (index/index_format.hpp); the file is a cache, and the segment is scanned if it is missing, stale
// or damaged.
//
// Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/bytes.hpp"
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
  uint64_t cold_record = 0;               // likewise; 0 if there is none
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

/// Scans the file that `from` reads, which is expanded, or else the one with the segment's path.
result<segment_summary> scan_stored_segment(const stream_files& files, const segment_file& segment,
                                            file* from = nullptr);

/// Decodes the file `<n>.idx`, which releases up to 0.2.0 wrote. Returns nothing unless it is an
/// intact summary of just this segment.
std::optional<segment_summary> decode_summary(std::string bytes, const segment_file& segment,
                                              const data_key* key);

// The parts of a summary, for the index file.

struct summary_message {
  uint32_t distance; // from the segment's first sequence
  uint32_t offset;
  uint32_t size; // twice, and 1 for headers
  uint32_t lead; // to the next one of its subject, or 0
};
std::string encode_messages(std::span<const summary_message> messages);
/// Returns nothing if they do not fit a segment that begins at `first`.
std::optional<std::vector<summary_message>> decode_messages(const segment_summary& summary,
                                                            stream_seq first);

struct summary_subject {
  uint64_t messages, first, last; // the two as distances
};
/// Appends the subject that follows `before` to segment_summary::subjects.
void put_summary_subject(std::string& out, std::string_view before, std::string_view subject,
                         const summary_subject& state);

/// Returns the first bytes of a file that belongs to one life of one segment.
std::string segment_identity(std::string_view magic, const segment_file& segment);
/// Appends the end, the marks, the times and the removals.
void put_summary_head(std::string& out, const segment_summary& summary);
/// Reads those back. Returns false if they are malformed, or do not fit the segment.
bool take_summary_head(format::byte_reader& in, const segment_file& segment,
                       segment_summary& summary);

} // namespace troupe::storage
