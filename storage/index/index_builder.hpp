// Builds a stream's index from the summaries of its segments: the sorted subjects of all are merged
// into full leaves, which takes a fraction of the time of inserting them one by one.
//
// Pure.
#pragma once

#include <memory>
#include <vector>

#include "storage/index/message_index.hpp"
#include "storage/index/subject_merge.hpp"
#include "storage/segment/segment_summary.hpp"

namespace troupe::storage {

class index_builder {
public:
  /// `index` is empty.
  explicit index_builder(message_index& index) : index_(index) {}

  /// Fills the slots of the next segment and applies its removals. Takes the summary's subjects.
  void add(const std::shared_ptr<segment>& in, segment_summary& summary);
  /// All before `live` is gone.
  void finish(stream_seq live);

private:
  void fill_slots(segment& in, const segment_summary& summary);
  void merge_subjects();

  message_index& index_;
  std::vector<subject_cursor> cursors_;
};

} // namespace troupe::storage
