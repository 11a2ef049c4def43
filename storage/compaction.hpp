// Background work on full segments: a copy without removed messages, a compressed copy, a summary,
// a group list.
//
// The store plans it, any thread that may wait runs it, the store takes the result over; its next
// job puts the new file in place. One at a time for each store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "protocol/result.hpp"
#include "storage/index/message_index.hpp"
#include "storage/segment/segment_file.hpp"
#include "storage/segment/segment_summary.hpp"
#include "storage/segment/stream_writer.hpp"

namespace troupe::storage {

class compaction {
public:
  virtual ~compaction() = default;
  /// Writes the new file. If it fails, the store has to hear of it all the same.
  virtual result<void> run() = 0;
  /// On the store's thread. Discards the file if run() failed or the segments have changed too
  /// much.
  virtual void install(message_index& index, stream_writer& writer) const = 0;
};

/// For install(): reports each live message inside `damage` as lost. `damage` is sorted by offset.
void report_damaged_messages(const stream_files& files, const message_index& index,
                             const segment& in, std::span<const segment_damage> damage);

struct copy_options {
  uint64_t stream_id = 0;
  uint64_t salt = 0;
  size_t segment_bytes = 0;
  bool compress = false;
  unsigned parts = 2; // these two as in space_rule
  uint64_t most_copied = UINT64_MAX;
};

/// Null if no copy would free enough of what it replaces, and nothing is left to compress.
std::shared_ptr<compaction> plan_copy(const stream_files& files, const message_index& index,
                                      const copy_options& options);
/// Returns whether a full segment lacks its index file, or in a store that pages its `new_pages`.
bool needs_index(const segment& in, bool pages);
/// Null if no full segment does.
std::shared_ptr<compaction> plan_summaries(const stream_files& files, const message_index& index,
                                           bool pages);
/// Plans the list of the group that has none, or else of the one with the most removals since its
/// list was made, if those are a thousandth of its messages. Null if there is none such. A group
/// whose list would pass `max_bytes` gets none. Only while no job replaces files: the lists that
/// were installed before are used from now on.
std::shared_ptr<compaction> plan_group_list(const std::shared_ptr<const stream_files>& files,
                                            const message_index& index, size_t max_bytes);

} // namespace troupe::storage
