// One segment of a stream, as its store knows it.
//
// A *resident* segment has a slot in memory for each message. A *paged* one has only its totals and
// its gaps there, and the rest in the pages of its index file. A *cold* one is a paged one whose
// records, slots and postings are in an object of the cold store.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "storage/cold/cold_part.hpp"
#include "storage/files/shared_file.hpp"
#include "storage/index/gap_set.hpp"
#include "storage/segment/segment_format.hpp"
#include "storage/segment/segment_index.hpp"

namespace troupe::storage {

class group_list;
class index_file;

struct segment {
  segment(const format::segment_header& header, std::string path)
      : number(header.number), last_number(header.last_number), salt(header.salt),
        file(std::make_shared<shared_file>()), index(header.first), last_time(header.last_time),
        is_encrypted(header.cipher != 0), is_compressed(header.codec != 0),
        is_copy(header.complete_bytes != 0) {
    file->path = std::move(path);
  }

  /// The file has so many bytes, all durable.
  void set_stored(uint64_t size) {
    end = written = durable = file->end = file->durable = file->allocated = size;
  }
  /// Returns the first sequence that it answers for. Distances count from that of its index.
  stream_seq first() const { return std::max(index.first(), cut); }
  bool is_paged() const { return gaps != nullptr; }
  bool has_encrypted_records() const { return is_encrypted && !is_compressed; }
  /// Another thread may read its file as a whole.
  bool is_settled() const { return file && !cold && durable >= end && !is_damaged; }
  /// Removed messages, and the frames and removals around them.
  uint64_t wasted() const {
    return is_copy && record_bytes == bytes ? 0 : end - std::min(end, live_record_bytes);
  }

  uint64_t number;
  uint64_t last_number; // greater than `number` for a copy of several
  uint64_t salt = 0;
  std::shared_ptr<shared_file> file; // null once it is removed; its slots may still lead on
  std::string temporary_path;        // of a copy, until it is known to have its name
  /// A paged segment has slots only until no chain leads through them, and nothing else uses them.
  segment_index index;
  /// Of a paged segment. Others may share the set, so the index copies it before a change.
  std::shared_ptr<const gap_set> gaps;
  std::shared_ptr<const index_file> pages;
  std::shared_ptr<const index_file> new_pages; // that a compaction has written, until they are used
  std::shared_ptr<group_list> group;           // shared with its neighbours; may be null
  std::shared_ptr<cold_part> cold;
  stream_seq cut{}; // its messages before this sequence have become cold

  uint64_t end = 0;     // of what is staged
  uint64_t written = 0; // up to here the file may be read
  uint64_t durable = 0; // up to here it survives a power cut

  uint64_t messages = 0;
  uint64_t bytes = 0;             // of its messages, as they are accounted
  uint64_t record_bytes = 0;      // the same with removed ones that still lie in the file
  uint64_t live_record_bytes = 0; // of its messages, as they are stored
  int64_t last_time = 0;

  size_t erasures = 0;           // how often bytes in it were overwritten
  bool is_damaged = false;       // cannot be copied
  bool has_summary = false;      // its index file is written
  bool keeps_index_file = false; // after the segment's own file, until it is settled
  bool is_encrypted, is_compressed, is_copy;
};

/// Returns the gaps of a paged segment for a change, after a copy if others share them.
inline gap_set& own_gaps(segment& in) {
  // Dropping this copy orders the reads of other threads before the change; use_count() does not.
  if (std::shared_ptr(in.gaps).use_count() > 2) in.gaps = std::make_shared<gap_set>(*in.gaps);
  return const_cast<gap_set&>(*in.gaps); // no set is made as a constant
}

/// Where the record of a message stands.
struct record_spot {
  segment* in = nullptr;
  uint64_t offset = 0;
  size_t size = 0;
  bool has_headers = false;
};

/// Where a stream begins and ends; each frame carries it.
struct stream_marks {
  stream_seq next{1}; // what the next message gets
  stream_seq live{1}; // the first message; `next` if there is none
  int64_t last_time = 0;
};

} // namespace troupe::storage
