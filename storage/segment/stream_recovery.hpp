// Opens the segments of a stream after a start and rebuilds its index.
//
// Damage to what was confirmed is never cut off: the readable records around it stay, and the
// sequences in between are reported as lost.
//
// Waits for the disk. Safe on any bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "storage/cold/cold_log.hpp"
#include "storage/ids/stored_id.hpp"
#include "storage/index/message_index.hpp"
#include "storage/segment/segment_file.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

class page_reader;

/// What open() found on the disk.
struct recovery_report {
  std::vector<sequence_range> lost; // damaged messages that had been confirmed
  uint64_t cut_bytes = 0;           // of writes that a crash interrupted
  std::vector<std::string> notes;   // for the log: each damage with its file and offset
  bool is_last_linked = false;      // the last segment has a second name
  bool needs_new_segment = false;   // the last one is damaged or full
  bool is_vouched = true;           // a frame says that the last job is durable
  raft::log_position mark;          // the last one in the files
  bool is_mark_in_last_segment = false;
  stream_seq live{};            // the first message, as the frames say
  std::vector<stream_seq> ends; // for each local segment: the sequence behind its content
  std::vector<stored_id> ids;   // of the records of ids that a visitor's time reaches
  bool has_id_files = false;    // as the frames say
  /// What `cold.log` has. Its rows are left only where `inspect` has not opened them.
  cold_content cold;
  /// The file is damaged or short, and the store has opened without it; see `has_peers`.
  bool lacks_cold_log = false;
  uint64_t cold_record_in_last_segment = 0;
};

/// Told of each message with headers that is not older than `since`, in their order, also of those
/// that were removed meanwhile but still lie on the disk. Views live until it returns.
struct message_visitor {
  int64_t since = 0;
  std::function<void(const message_view&)> visit;
  /// For a `since` from a clock that may be fast: this span before the stream's last time is
  /// visited too, in its oldest 32 MiB, which the next jobs may delete.
  std::optional<int64_t> look_back{};
  /// Called before each segment is read, so that the thread can do other work during a long
  /// opening.
  std::function<void()> on_segment{};

  int64_t earliest(int64_t last_time) const {
    return look_back ? std::min(since, std::max<int64_t>(last_time, 0) - *look_back) : since;
  }
};

enum class open_mode : uint8_t {
  serve,   // trusts the summaries of full segments; encrypts plain segments if there is a key
  inspect, // checks every record, and converts nothing
};

/// Leaves the index without segments if there are none on the disk. With `pages`, all full segments
/// are paged, and get their index files; see paged_builder for its failure.
result<recovery_report> recover_stream(const stream_files& files, open_mode mode,
                                       message_index& index, const message_visitor& known,
                                       page_reader* pages);

} // namespace troupe::storage
