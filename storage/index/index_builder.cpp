#include "storage/index/index_builder.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/index/index_file.hpp"

namespace troupe::storage {
namespace {

/// Writes merged entries in the form of segment_summary::subjects, for the next batch.
class subject_list_appender {
public:
  subject_list_appender(stream_seq origin, size_t expected_bytes) : origin_(origin) {
    list_.reserve(expected_bytes);
  }

  void name(std::string_view subject) { subject_ = subject; }
  void add(const subject_table::entry& e) {
    put_summary_subject(list_, before_, subject_,
                        {e.messages, e.first - origin_, e.last - origin_});
    before_.swap(subject_);
  }
  subject_cursor take() { return {.first = origin_, .encoded = std::move(list_)}; }

private:
  stream_seq origin_;
  std::string list_, before_, subject_;
};

/// Unlinks the removed messages from a subject's chain within one segment; returns what is left.
subject_table::entry without_removed(segment_index& slots, stream_seq first) {
  subject_table::entry left;
  size_t before = segment_index::none;
  for (stream_seq at = first; at != stream_seq{};) {
    const size_t slot = slots.find(at);
    if (slot == segment_index::none) break;
    if (slots.live(slot)) {
      if (left.messages++ == 0) left.first = at;
      else slots.lead(before, at);
      left.last = at;
      before = slot;
    }
    at = slots.next_of_subject(slot);
  }
  if (left.messages > 0) slots.lead(before, {});
  return left;
}

} // namespace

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
  if (in->pages) {
    const index_head& head = in->pages->head();
    in->gaps = head.stored;
    index_.count_in(*in, {head.stored->messages(), head.record_bytes, head.with_headers});
    index_.resident_from_ = summary.marks.next;
    summary.subjects = std::string{};
  } else {
    if (index_.segments.size() > 1 && index_.segments.end()[-2]->is_paged())
      index_.resident_from_ = in->index.first();
    fill_slots(*in, summary);
  }
  in->last_time = summary.newest;
  index_.marks.next = summary.marks.next;
  index_.marks.last_time = summary.marks.last_time;
  for (const sequence_range& range : summary.removed)
    index_.mark_removed(range);
  // A second scan costs far more than a second read of the summary. Eight batches are the size of
  // the segment that a scan has in memory anyway.
  const bool is_kept = in->has_summary ? kept_bytes_ + summary.subjects.size() <= batch_bytes_
                                       : kept_bytes_ <= 8 * batch_bytes_;
  if (is_kept) kept_bytes_ += summary.subjects.size();
  lists_.push_back(is_kept ? subject_list{std::move(summary.subjects), 0}
                           : subject_list{std::nullopt, crc32c(summary.subjects)});
}

result<std::string> index_builder::take_list(size_t position, const summary_source& again) {
  subject_list& list = lists_[position];
  if (list.kept) return std::move(*list.kept);
  auto summary = again(position);
  if (!summary) return summary.error();
  if (crc32c(summary->subjects) != list.sum)
    return error{errc::io_failed,
                 index_.segments[position]->file->path + ": it has changed while it was read"};
  return std::move(summary->subjects);
}

template <class Appender>
void index_builder::merge(std::vector<subject_cursor> cursors, Appender& out) {
  for (subject_merge lists{std::move(cursors)}; lists.front() != nullptr;) {
    out.name(lists.front()->subject);
    message_index::entry all;
    segment* last_in = nullptr; // of all.last, unless that is from an earlier batch
    do {
      const subject_cursor& from = *lists.front();
      const message_index::entry part =
          from.has_removals ? without_removed(from.in->index, from.entry.first) : from.entry;
      if (part.messages == 0) continue;
      if (all.messages == 0) {
        all.first = part.first;
      } else if (part.first > all.last) {
        if (last_in == nullptr) last_in = index_.segment_from(all.last)->get();
        segment_index& slots = last_in->index;
        if (const size_t slot = slots.find(all.last); slot != segment_index::none)
          slots.lead(slot, part.first);
      }
      all.messages += part.messages;
      all.last = part.last;
      last_in = from.in;
    } while (lists.step());
    if (all.messages > 0) out.add(all);
  }
}

result<void> index_builder::finish(stream_seq live, const summary_source& again,
                                   stream_seq cold_from) {
  index_.mark_removed({{}, value(live)});
  index_.find_first();
  std::vector<subject_cursor> batch;
  size_t merged_bytes = 0, added_bytes = 0; // of the batch's first list, and of the others
  for (size_t position = 0; position < lists_.size(); ++position) {
    segment& in = *index_.segments[position];
    if (in.messages == 0 || in.is_paged()) continue;
    if (added_bytes > std::max(batch_bytes_, merged_bytes) && !lists_[position].kept) {
      subject_list_appender merged{index_.marks.live, merged_bytes + added_bytes};
      merge(std::exchange(batch, {}), merged);
      merged_bytes = batch.emplace_back(merged.take()).encoded.size();
      added_bytes = 0;
    }
    auto list = take_list(position, again);
    if (!list) return list.error();
    added_bytes += list->size();
    batch.push_back({.in = &in,
                     .first = in.index.first(),
                     .has_removals = in.bytes != in.record_bytes,
                     .encoded = std::move(*list)});
  }
  lists_.clear();
  if (batch.empty()) return {};
  subject_table::appender table{index_.subjects_, std::min(cold_from, index_.marks.live)};
  merge(std::move(batch), table);
  return {};
}

} // namespace troupe::storage
