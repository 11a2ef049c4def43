#include "storage/index/index_builder.hpp"

#include <algorithm>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {

[[gnu::flatten]] void index_builder::fill_slots(segment& in, const segment_summary& summary) {
  stream_seq next = in.index.first();
  uint64_t end = 0;
  message_index::record_sums sums;
  in.index.reserve(std::min<uint64_t>(summary.messages.size() / 4, summary.marks.next - next));
  for (format::byte_reader fields{summary.messages}; !fields.rest().empty();) {
    const stream_seq sequence = next + static_cast<uint32_t>(fields.number());
    const uint64_t offset = end + static_cast<uint32_t>(fields.number());
    const auto size = static_cast<uint32_t>(fields.number());
    const auto lead = static_cast<uint32_t>(fields.number());
    end = offset + size / 2;
    if (sequence < next || sequence >= summary.marks.next || !in.index.reaches(sequence)
        || offset >= segment_index::max_offset || end > summary.end)
      break;
    next = sequence + 1;
    in.index.push(sequence, offset, size / 2, size % 2 != 0);
    sums = {sums.count + 1, sums.bytes + size / 2, sums.with_headers + size % 2};
    if (sequence + lead > sequence) in.index.lead(in.index.slots() - 1, sequence + lead);
  }
  in.index.seal();
  index_.count_in(in, sums);
}

void index_builder::add(const std::shared_ptr<segment>& in, segment_summary& summary) {
  index_.segments.push_back(in);
  fill_slots(*in, summary);
  in->last_time = summary.newest;
  index_.marks.next = summary.marks.next;
  index_.marks.last_time = summary.marks.last_time;
  for (const sequence_range& range : summary.removed)
    index_.mark_removed(range);
  subject_cursor& subjects = cursors_.emplace_back();
  subjects.in = in.get();
  subjects.first = in->index.first();
  subjects.encoded = std::move(summary.subjects);
}

void index_builder::finish(stream_seq live) {
  index_.mark_removed({{}, value(live)});
  index_.find_first();
  std::erase_if(cursors_, [](const subject_cursor& one) { return one.in->messages == 0; });
  for (subject_cursor& one : cursors_)
    one.has_removals = one.in->bytes != one.in->record_bytes;
  if (!cursors_.empty()) merge_subjects();
}

void index_builder::merge_subjects() {
  subject_table::appender table{index_.subjects_, index_.marks.live};
  for (subject_merge merge{std::move(cursors_)}; merge.front() != nullptr;) {
    table.name(merge.front()->subject);
    message_index::entry all = merge.front()->entry;
    segment* last_in = merge.front()->in;
    bool counts_removed = merge.front()->has_removals;
    while (merge.step()) {
      const subject_cursor& more = *merge.front();
      const size_t slot = last_in->index.find(all.last);
      if (slot != segment_index::none && more.entry.first > all.last)
        last_in->index.lead(slot, more.entry.first);
      all.messages += more.entry.messages;
      all.last = more.entry.last;
      last_in = more.in;
      counts_removed = counts_removed || more.has_removals;
    }
    if (counts_removed) index_.recount(all);
    if (all.messages > 0) table.add(all);
  }
}

} // namespace troupe::storage
