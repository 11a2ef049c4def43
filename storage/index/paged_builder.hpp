// Brings the paged segments into a stream's index at its start: their removals, then the totals of
// their subjects. It reads their lists, and other pages only where messages were removed.
//
// Waits for the disk. An error of page_reader::failure() calls for another start.
#pragma once

#include <functional>

#include "protocol/result.hpp"
#include "storage/index/page_reader.hpp"

namespace troupe::storage {

class paged_builder {
public:
  paged_builder(message_index& index, page_reader& pages) : index_(index), pages_(pages) {}

  /// Takes the paged messages in a range off their segments.
  result<void> remove(sequence_range range);
  /// Visits the records in a range that paged segments have, also removed ones.
  result<void> visit_records(sequence_range range,
                             const std::function<void(stream_seq, const record_spot&)>& visit);
  /// After all removals, and after the table has got the resident subjects.
  result<void> add_subjects();

private:
  result<void> fetch();

  message_index& index_;
  page_reader& pages_;
};

} // namespace troupe::storage
