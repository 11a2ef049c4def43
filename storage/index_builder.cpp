#include "storage/index_builder.hpp"

#include <algorithm>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {

void index_builder::add(const std::shared_ptr<segment>& in, segment_summary& summary) {
  index_.segments.push_back(in);
  in->index.reserve(summary.messages.size() / 4);
  stream_seq next = in->index.first();
  uint64_t end = 0;
  for (format::byte_reader fields{summary.messages}; !fields.rest().empty();) {
    const stream_seq sequence = next + static_cast<uint32_t>(fields.number());
    const uint64_t offset = end + static_cast<uint32_t>(fields.number());
    const auto size = static_cast<uint32_t>(fields.number());
    const auto lead = static_cast<uint32_t>(fields.number());
    next = sequence + 1;
    end = offset + size / 2;
    if (!in->index.reaches(sequence) || next > summary.marks.next
        || offset >= segment_index::max_offset || end > summary.end)
      break;
    index_.add_slot(sequence, offset, size / 2, size % 2 != 0);
    if (lead != 0) in->index.lead(in->index.slots() - 1, sequence + lead);
  }
  in->index.seal();
  in->last_time = summary.newest;
  index_.marks.next = summary.marks.next;
  index_.marks.last_time = summary.marks.last_time;
  for (const sequence_range& range : summary.removed)
    index_.mark_removed(range);
  cursor& subjects = cursors_.emplace_back();
  subjects.in = in.get();
  subjects.encoded = std::move(summary.subjects);
}

void index_builder::finish(stream_seq live) {
  index_.mark_removed({{}, value(live)});
  index_.find_first();
  for (cursor& one : cursors_)
    if (one.in->messages > 0 && one.next()) heap_.push_back(&one);
  std::sort(heap_.begin(), heap_.end(), is_before);
  merge_subjects();
}

bool index_builder::cursor::next() {
  format::byte_reader fields{std::string_view{encoded}.substr(at)};
  const uint64_t shared = fields.number();
  const std::string_view rest = fields.sized();
  entry.messages = static_cast<uint32_t>(fields.number());
  entry.first = in->index.first() + fields.number();
  entry.last = entry.first + fields.number();
  const size_t size = shared + rest.size();
  if (!fields.ok() || shared > subject.size() || size > UINT16_MAX) return false;
  if (buffer.size() < size) buffer.resize(size);
  rest.copy(&buffer[shared], rest.size());
  subject = {buffer.data(), size};
  at = encoded.size() - fields.rest().size();
  return true;
}

bool index_builder::is_before(const cursor* a, const cursor* b) {
  const int order = a->subject.compare(b->subject);
  return order != 0 ? order < 0 : a < b;
}

void index_builder::step() {
  if (!heap_[0]->next()) {
    heap_[0] = heap_.back();
    heap_.pop_back();
  }
  for (size_t at = 0, child = 1; child < heap_.size(); at = child, child = 2 * at + 1) {
    if (child + 1 < heap_.size()) child += is_before(heap_[child + 1], heap_[child]) ? 1 : 0;
    if (is_before(heap_[at], heap_[child])) break;
    std::swap(heap_[at], heap_[child]);
  }
}

void index_builder::merge_subjects() {
  subject_table::appender table{index_.subjects_, index_.marks.live};
  const auto has_removals = [](const segment* in) { return in->bytes != in->record_bytes; };
  std::string subject;
  while (!heap_.empty()) {
    subject = heap_[0]->subject;
    message_index::entry all = heap_[0]->entry;
    segment* last_in = heap_[0]->in;
    bool counts_removed = has_removals(last_in);
    for (step(); !heap_.empty() && heap_[0]->subject == subject; step()) {
      const cursor& more = *heap_[0];
      const size_t slot = last_in->index.find(all.last);
      if (slot != segment_index::none && more.entry.first > all.last)
        last_in->index.lead(slot, more.entry.first);
      all.messages += more.entry.messages;
      all.last = more.entry.last;
      last_in = more.in;
      counts_removed = counts_removed || has_removals(last_in);
    }
    if (counts_removed) index_.recount(all);
    if (all.messages > 0) table.add(subject, all);
  }
}

} // namespace troupe::storage
