// Builds a stream's index from the summaries of its segments: the sorted subjects of all are merged
// into full leaves, which takes a fraction of the time of inserting them one by one.
//
// The merge needs the removals of all segments, so it comes last. The lists of subjects may be many
// times as large as the table, so the builder keeps only a few, asks for the others again, and
// merges them in batches. The result of each batch is the first list of the next one.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/index/message_index.hpp"
#include "storage/index/subject_merge.hpp"
#include "storage/segment/segment_summary.hpp"

namespace troupe::storage {

class index_builder {
public:
  /// Reads or scans the summary of a segment again, by its position among those that were added.
  using summary_source = std::function<result<segment_summary>(size_t position)>;

  /// `index` is empty. A batch has lists of about `batch_bytes`, or as many as the result so far.
  explicit index_builder(message_index& index, size_t batch_bytes = 4 << 20)
      : index_(index), batch_bytes_(batch_bytes) {}

  /// Fills the slots of the next segment and applies its removals. Takes the summary's subjects.
  /// A segment that has `pages` gets only its totals; paged_builder does the rest.
  void add(const std::shared_ptr<segment>& in, segment_summary& summary);
  /// Removes all messages before `live`, and fills the table of subjects. Fails if `again` does, or
  /// gives other subjects than add() has got. Cold messages from `cold_from` on may join the table.
  result<void> finish(stream_seq live, const summary_source& again,
                      stream_seq cold_from = stream_seq{UINT64_MAX});

private:
  /// The subjects of one segment.
  struct subject_list {
    std::optional<std::string> kept;
    uint32_t sum = 0; // of a list that is not kept
  };

  void fill_slots(segment& in, const segment_summary& summary);
  result<std::string> take_list(size_t position, const summary_source& again);
  /// Joins the chains of the cursors' subjects, and gives the entries to `out` in their order.
  template <class Appender>
  void merge(std::vector<subject_cursor> cursors, Appender& out);

  message_index& index_;
  size_t batch_bytes_;
  std::vector<subject_list> lists_; // one for each segment
  size_t kept_bytes_ = 0;
};

} // namespace troupe::storage
