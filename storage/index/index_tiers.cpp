// How segments of the index become paged and cold.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "protocol/invariant.hpp"
#include "storage/index/index_file.hpp"
#include "storage/index/message_index.hpp"

namespace troupe::storage {

// Paging.

std::deque<std::shared_ptr<segment>>::const_iterator message_index::first_resident() const {
  return std::ranges::partition_point(segments, [](const auto& in) { return in->is_paged(); });
}

void message_index::page_next(std::shared_ptr<const index_file> pages) {
  const auto at = first_resident();
  segment& in = **at;
  in.gaps = in.messages == pages->stored().messages()
                ? pages->head().stored
                : gaps_of(in.index, in.index.slots(), [&](size_t s) {
                    return in.index.live(s) && in.index.sequence(s) >= in.cut;
                  });
  in.pages = std::move(pages);
  resident_from_ = at[1]->first();
  chained_.push_back(*at);
  unchained_to_.clear();
}

void message_index::unchain_entry(entry& e, size_t at_most) const {
  for (; e.messages > 0 && e.first < resident_from_ && at_most > 0; --at_most) {
    if (e.paged == 0) e.paged_first = e.first;
    // This runs for each message of a stream, so it looks up each segment only once.
    for (spot at = slot_of(e.first); at && e.messages > 1 && at_most > 1; --at_most, ++steps) {
      const segment_index& slots = at.in->index;
      const stream_seq next = slots.next_of_subject(at.slot);
      at.slot = next < resident_from_ ? slots.find(next) : segment_index::none;
      if (at.slot == segment_index::none || !slots.live(at.slot)) break;
      e.first = next;
      --e.messages;
      ++e.paged;
    }
    const stream_seq moved = e.first;
    ++e.paged;
    drop_first(e);
    if (e.messages == 0) e.last = moved;
  }
}

bool message_index::unchain(std::string_view subject, uint64_t until) const {
  constexpr uint64_t least_links = 8;
  auto e = is_unchaining() ? subjects_.find(subject) : std::nullopt;
  if (!e || e->messages == 0 || e->first >= resident_from_) return true;
  unchain_entry(*e, std::max(until - std::min(until, steps), least_links));
  subjects_.put(subject, *e);
  return e->messages == 0 || e->first >= resident_from_;
}

void message_index::unchain(size_t at_most) const {
  constexpr size_t links_per_step = 8;
  if (!is_unchaining()) return;
  std::vector<std::pair<std::string, entry>> changed;
  size_t used = 0;
  bool more = false;
  const uint64_t began = steps;
  subjects_.visit(std::string{unchained_to_}, [&](std::string_view subject, entry e) {
    if (used++ < std::max<size_t>(at_most, 1) && e.messages > 0 && e.first < resident_from_) {
      const uint32_t before = e.messages;
      unchain_entry(e, links_per_step * std::clamp<size_t>(at_most, 1, UINT32_MAX));
      used += (before - e.messages) / links_per_step;
      changed.emplace_back(subject, e);
    }
    more = used > std::max<size_t>(at_most, 1) || (e.messages > 0 && e.first < resident_from_);
    if (more) unchained_to_ = subject;
    return !more;
  });
  steps = began + used;
  for (const auto& [subject, e] : changed)
    subjects_.put(subject, e);
  if (more) return;
  for (const auto& in : std::exchange(chained_, {}))
    if (in->is_paged()) in->index = segment_index{in->index.first()};
}

// Cold segments.

std::deque<std::shared_ptr<segment>>::const_iterator message_index::first_local() const {
  return std::ranges::partition_point(segments, [](const auto& in) { return in->cold != nullptr; });
}

segment* message_index::cold_segment(uint64_t row) const {
  const auto end = first_local();
  const auto row_of = [](const auto& in) { return in->number - stream_files::cold_numbers; };
  const auto at = std::ranges::lower_bound(segments.begin(), end, row, {}, row_of);
  return at != end && row_of(*at) == row ? at->get() : nullptr;
}

std::vector<sequence_range> message_index::messages_in(sequence_range range) const {
  std::vector<sequence_range> all;
  const stream_seq end = std::min(end_of(range), marks.next);
  for (stream_seq at = next_live(range.first); at < end; at = next_live(end_of(all.back())))
    all.push_back({at, next_gap(at, end) - at});
  return all;
}

uint64_t message_index::local_bytes_before(const segment_rest& rest) const {
  uint64_t bytes = rest.in->bytes - rest.bytes;
  for (auto at = first_local(); at->get() != rest.in; ++at)
    bytes += (*at)->bytes;
  return bytes;
}

void message_index::pass_local_segments(stream_seq end) {
  const auto first = first_local();
  if (first != segments.end()) {
    const auto stays = std::max(first, segment_from(end));
    std::copy_if(first, stays, std::back_inserter(cooled),
                 [](const auto& in) { return in->file != nullptr; });
    (*segments.erase(first, stays))->cut = end;
  }
  cold_end_ = end;
  resident_from_ = std::max(resident_from_, end);
}

void message_index::cool(std::shared_ptr<segment> fresh, stream_seq end, const segment_rest& rest) {
  invariant(!is_unchaining());
  for (auto at = first_resident(); at != segments.end() && (*at)->first() < end; ++at)
    chained_.push_back(*at);
  unchained_to_.clear();
  segment& cut = *rest.in;
  cut.messages = rest.messages;
  cut.bytes = rest.bytes;
  cut.live_record_bytes = rest.live_record_bytes;
  if (cut.is_paged() && cut.index.first() < end) {
    const auto gaps = std::make_shared<gap_set>(cut.index.first());
    for (const sequence_range& range : cut.gaps->ranges(end))
      gaps->append(range);
    gaps->seal();
    cut.gaps = gaps;
  }
  pass_local_segments(end);
  cold_totals_ = {cold_totals_.messages + fresh->messages, cold_totals_.bytes + fresh->bytes};
  segments.insert(first_local(), std::move(fresh));
}

void message_index::remove_cold(const removed& gone, const std::vector<sequence_range>& ranges,
                                std::span<const cold_subject_removal> subjects) {
  messages_ -= gone.messages;
  bytes_ -= gone.bytes;
  cold_totals_ = {cold_totals_.messages - gone.messages, cold_totals_.bytes - gone.bytes};
  for (const cold_subject_removal& one : subjects) {
    entry e = subjects_.find(one.subject).value();
    invariant(e.paged >= one.messages);
    e.paged -= one.messages;
    if (e.messages == 0 && e.paged > 0 && in_ranges(ranges, e.last))
      e.last = std::max(one.last, e.paged_first); // or all of them go with the front
    update(one.subject, e);
  }
  find_first();
  drop_ghosts();
}

void message_index::open_cold(std::vector<std::shared_ptr<segment>> all, stream_seq end,
                              stream_seq live) {
  pass_local_segments(end);
  for (const auto& in : all)
    cold_totals_ = {cold_totals_.messages + in->messages, cold_totals_.bytes + in->bytes};
  messages_ += cold_totals_.messages;
  bytes_ += cold_totals_.bytes;
  segments.insert(segments.begin(), all.begin(), all.end());
  if (marks.next < end && !all.empty()) marks.last_time = all.back()->last_time;
  marks.next = std::max(marks.next, end);
  marks.live = live;
  find_first();
}

} // namespace troupe::storage
