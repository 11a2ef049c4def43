// Brings the paged segments into a stream's index at its start: their removals, then the totals of
// their subjects. It reads the lists of their groups or else their own, and other pages only where
// messages were removed.
//
// Waits for the disk. An error of page_reader::failure() calls for another start.
#pragma once

#include <functional>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/index/run_walk.hpp"

namespace troupe::storage {

class paged_builder {
public:
  paged_builder(message_index& index, page_reader& pages) : index_(index), pages_(pages) {}

  /// Takes the paged messages in a range off their segments.
  result<void> remove(sequence_range range);
  /// Visits the records in a range that paged segments have, also removed ones.
  result<void> visit_records(sequence_range range,
                             const std::function<void(stream_seq, const record_spot&)>& visit);
  /// After all removals, and after the table has got the resident subjects. Rejects each list that
  /// is not sound, and then fails.
  result<void> add_subjects();

  using subject_visitor = std::function<void(std::string_view, const message_span&)>;
  /// Visits the messages of each run of a segment, or of a group's `whole`. Returns whether the
  /// list is *sound*: its subjects ascend, and its runs add up to the messages. Otherwise it is
  /// rejected.
  result<bool> visit_list(segment& in, const subject_visitor& add);

private:
  result<void> fetch();

  message_index& index_;
  page_reader& pages_;
};

} // namespace troupe::storage
