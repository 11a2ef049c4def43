#include "storage/cold/cold_segments.hpp"

#include <algorithm>
#include <utility>

#include "storage/cold/cold_object.hpp"

namespace troupe::storage {
namespace {

std::shared_ptr<segment> cold_segment_with(const stream_files& files, const message_index& index,
                                           const std::shared_ptr<cold_object>& object,
                                           index_file_ptr pages, const segment_summary& head) {
  const cold_row& row = object->row();
  auto in = std::make_shared<segment>(cold_segment_file(row).header, files.list_path(row.salt));
  in->set_stored(row.plain_bytes);
  const index_head& totals = pages->head();
  in->gaps = totals.stored;
  in->messages = totals.stored->messages();
  in->bytes = in->record_bytes =
      index.accounted({in->messages, totals.record_bytes, totals.with_headers});
  in->live_record_bytes = totals.record_bytes;
  in->last_time = head.newest;
  in->has_summary = !pages->is_in_memory();
  in->pages = std::move(pages);
  in->cold = std::make_shared<cold_part>(cold_part{.object = object, .first_time = row.first_time});
  return in;
}

} // namespace

result<std::shared_ptr<segment>> make_cold_segment(const stream_files& files,
                                                   const message_index& index, const cold_row& row,
                                                   std::string list) {
  const error malformed{errc::malformed, "the row of a cold object is malformed"};
  if (!is_sound(row)) return malformed;
  const auto object = std::make_shared<cold_object>(row, files.cold);
  segment_summary head;
  auto pages = index_file::of_list(files, object, std::move(list), index_file::home::memory, head);
  if (!pages) return malformed;
  return cold_segment_with(files, index, object, std::move(pages), head);
}

result<std::shared_ptr<segment>>
open_cold_segment(const stream_files& files, const message_index& index, const cold_row& row) {
  const auto object = std::make_shared<cold_object>(row, files.cold);
  segment_summary head;
  auto pages = index_file::open_list(files, object, head);
  if (!pages) return pages.error();
  return cold_segment_with(files, index, object, std::move(*pages), head);
}

std::optional<std::vector<sequence_range>> ranges_of(const cold_removal& removal,
                                                     const segment& in) {
  auto ranges = format::decode_ranges(removal.ranges);
  if (!ranges || removal.bytes > in.bytes || removal.record_bytes > in.live_record_bytes)
    return std::nullopt;
  const auto has_all = [&](const sequence_range& range) {
    return range.count > 0 && in.gaps->next_gap(range.first) - range.first >= range.count;
  };
  const auto is_within = [&, span = in.gaps->end() - in.index.first()](const cold_run& run) {
    return run.messages == 0
           || (run.stored_first <= run.first && run.first <= run.last && run.last < span);
  };
  if (!std::ranges::all_of(*ranges, has_all) || !std::ranges::all_of(removal.runs, is_within))
    return std::nullopt;
  return ranges;
}

removed take_off_cold(segment& in, const cold_removal& removal,
                      std::span<const sequence_range> ranges) {
  const uint64_t before = in.messages;
  for (const sequence_range& range : ranges) {
    own_gaps(in).remove(range);
    in.messages -= range.count;
  }
  in.bytes -= removal.bytes;
  in.live_record_bytes -= removal.record_bytes;
  for (const cold_run& run : removal.runs)
    in.cold->changed_runs[run.stored_first] = run;
  if (!ranges.empty()) in.cold->first_time = removal.first_time;
  in.cold->has_erasure |= removal.has_erasure;
  return {before - in.messages, removal.bytes};
}

cold_removal removals_so_far(const segment& in) {
  const auto gone = subtract_ranges(in.pages->stored().ranges(), in.gaps->ranges());
  cold_removal all{.ranges = format::encode_ranges(gone),
                   .bytes = in.record_bytes - in.bytes,
                   .record_bytes = in.pages->head().record_bytes - in.live_record_bytes,
                   .runs = {},
                   .first_time = in.cold->first_time,
                   .has_erasure = in.cold->has_erasure};
  for (const auto& [first, run] : in.cold->changed_runs)
    all.runs.push_back(run);
  return all;
}

std::optional<cold_removal> describe_removal(page_reader& pages, segment& in,
                                             const std::vector<sequence_range>& ranges,
                                             std::optional<std::string_view> subject,
                                             const removal_listener& listener) {
  cold_removal removal;
  std::vector<sequence_range> present;
  for (const sequence_range& range : ranges)
    for (auto at = in.gaps->next_message(range.first); at && *at < end_of(range);
         at = in.gaps->next_message(*at + 1)) {
      const auto record = pages.stored_record(in, *at);
      if (!record) return std::nullopt;
      removal.bytes += pages.index().accounted(*record);
      removal.record_bytes += record->size;
      extend_ranges(present, *at);
    }
  removal.ranges = format::encode_ranges(present);
  if (present.empty()) return removal;
  const auto distance = [&](stream_seq at) { return static_cast<uint32_t>(at - in.index.first()); };
  std::vector<stream_seq> all;
  const auto visit = [&](const visited_run& run) {
    if (run.last() < present.front().first || run.first() >= end_of(present.back()))
      return walk_outcome::done;
    if (!run.read({}, format::max_sequence, all)) return walk_outcome::miss;
    const auto gone =
        std::ranges::stable_partition(all, [&](stream_seq at) { return !in_ranges(present, at); });
    if (gone.empty()) return walk_outcome::done;
    const auto left = static_cast<uint32_t>(all.size() - gone.size());
    removal.runs.push_back({distance(run.first()), left, left > 0 ? distance(all[0]) : 0,
                            left > 0 ? distance(all[left - 1]) : 0});
    if (listener) listener(run.subject(), {gone.begin(), gone.end()});
    return walk_outcome::done;
  };
  const subject_filters::range subjects{std::string{subject.value_or("")}, subject.has_value()};
  if (run_walk{}.advance(pages, in, subjects, UINT64_MAX, visit) != walk_outcome::done)
    return std::nullopt;
  return removal;
}

} // namespace troupe::storage
