// Builds a stream's index from the summaries of its segments: the sorted subjects of all are merged
// into full leaves, which takes a fraction of the time of inserting them one by one.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/message_index.hpp"
#include "storage/segment_summary.hpp"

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
  /// Reads the subjects of one segment.
  struct cursor {
    segment* in = nullptr;
    std::string encoded;
    size_t at = 0;
    std::string buffer;
    std::string_view subject;
    message_index::entry entry;

    bool next();
  };

  void merge_subjects();
  /// Moves on from the smallest subject.
  void step();
  static bool is_before(const cursor* a, const cursor* b);

  message_index& index_;
  std::vector<cursor> cursors_;
  std::vector<cursor*> heap_; // the smallest subject first, of equal ones the oldest segment
};

} // namespace troupe::storage
