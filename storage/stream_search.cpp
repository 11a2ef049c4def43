// The store's lookups.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/subject/level_skipper.hpp"
#include "protocol/subject/literal_prefix.hpp"
#include "storage/index/subject_filters.hpp"
#include "storage/match_search.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {
namespace {

using outcome = search_result::outcome;
using entry = message_index::entry;

} // namespace

store_state stream_store::state() const {
  store_state now = totals();
  now.first_time = first_time();
  return now;
}

attempt<uint64_t> stream_store::size_of(stream_seq sequence) const {
  const auto [at, missing] = pages_.locate(sequence);
  if (missing || (at.in != nullptr && lacks_page())) return {0, sequence};
  return {at.in != nullptr ? index_.accounted(at) : 0};
}

std::optional<stream_seq> stream_store::untimed_first() const {
  const stream_seq first = index_.marks.live;
  if (index_.messages() == 0 || timed_ == first) return std::nullopt;
  if (first < index_.cold_end()) {
    timed_ = first;
    first_time_ = (*index_.segment_from(first))->cold->first_time;
  } else if (const auto message = reader_->read(first)) {
    timed_ = first;
    first_time_ = message->time;
  } else if (message.error().code == errc::unavailable) {
    return first;
  }
  return std::nullopt;
}

int64_t stream_store::first_time() const {
  static_cast<void>(untimed_first());
  return index_.messages() == 0 ? 0 : first_time_;
}

attempt<std::optional<subject_state>> stream_store::subject(std::string_view subject) const {
  if (lacks_page()) return {{}, only_pages};
  auto [e, missing] = upkeep_.settled_entry(subject);
  if (!e) return {{}, missing};
  index_.find_last(subject, *e);
  if (e->paged > 0 && !upkeep_.find_first(subject, e->paged_first)) return {{}, only_pages};
  return {subject_state{e->total(), e->paged > 0 ? e->paged_first : e->first, e->last}};
}

bool stream_store::fits_subject(stream_seq sequence, std::string_view subject) const {
  const auto e = index_.subjects().find(subject);
  return e && (e->paged > 0 ? e->paged_first : e->first) <= sequence && sequence <= e->last;
}

bool stream_store::contains(stream_seq sequence) const { return index_.contains(sequence); }

step_result stream_store::subjects(
    std::string_view filter, std::string& from, size_t at_most,
    const std::function<void(std::string_view, const subject_total&)>& visit) const {
  if (lacks_page()) return {false, only_pages};
  const auto tell = [&](std::string_view subject, entry e) {
    if (!index_.normalize(e)) return;
    index_.find_last(subject, e);
    visit(subject, {e.total(), e.last});
  };
  if (!upkeep_.is_unsettled()) return {!visit_entries(filter, from, at_most, tell)};
  // Each subject needs a look into a list, which may change the table.
  constexpr size_t steps_of_look = 16;
  std::vector<std::string> found;
  const bool more =
      visit_entries(filter, from, at_most / steps_of_look + 1,
                    [&](std::string_view subject, entry) { found.emplace_back(subject); });
  for (const std::string& subject : found) {
    const auto [e, missing] = upkeep_.settled_entry(subject);
    if (missing) from = subject;
    if (missing) return {false, missing};
    if (e) tell(subject, *e);
  }
  return {!more};
}

bool stream_store::visit_entries(std::string_view filter, std::string& from, size_t at_most,
                                 const std::function<void(std::string_view, entry)>& visit) const {
  const std::string_view prefix = literal_prefix(filter);
  if (prefix.size() == filter.size()) {
    if (const auto e = from <= filter ? index_.subject(filter) : std::nullopt) visit(filter, *e);
    return false;
  }
  bool more = false, seeks = false;
  level_skipper skipper{filter};
  const auto look = [&](std::string_view subject, entry e) {
    if (!subject.starts_with(prefix)) return false;
    if (at_most == 0) {
      more = true;
      from = subject;
      return false;
    }
    const level_skipper::verdict found = skipper.look_at(subject);
    seeks = found == level_skipper::verdict::seek;
    const size_t cost = (seeks ? level_skipper::steps_of_seek : 1) + extra_steps(subject, filter);
    at_most -= std::min(at_most, cost);
    index_.steps += cost;
    if (found == level_skipper::verdict::match) visit(subject, e);
    return !seeks;
  };
  index_.subjects().visit(std::string{std::max<std::string_view>(from, prefix)}, look);
  while (std::exchange(seeks, false))
    index_.subjects().visit(std::string{skipper.target()}, look);
  return more;
}

std::optional<stream_seq> stream_store::last_of(std::string_view subject) const {
  auto e = index_.subjects().find(subject);
  if (e && contains(e->last)) return e->last;
  if (e) e = index_.subject(subject);
  if (!e) return std::nullopt;
  index_.find_last(subject, *e);
  return e->last;
}

std::optional<stream_seq> stream_store::last(std::string_view filter) const {
  constexpr size_t few_subjects = 256;
  if (!has_wildcard(filter)) return last_of(filter);
  stream_seq found{};
  const auto note = [&](std::string_view subject, entry e) {
    if (!contains(e.last)) {
      if (!index_.normalize(e)) return;
      index_.find_last(subject, e);
    }
    found = std::max(found, e.last);
  };
  if (filter == any_tail) {
    found = index_.last_live();
  } else if (std::string from; visit_entries(filter, from, few_subjects, note)) {
    if (const auto newest = last_among_newest(filter)) return newest;
    visit_entries(filter, from, ~size_t{0}, note);
  }
  return found == stream_seq{} ? std::nullopt : std::optional{found};
}

std::optional<stream_seq> stream_store::last_among_newest(std::string_view filter) const {
  constexpr uint64_t most_sequences = 64, most_bytes = 256 << 10;
  const stream_seq newest = index_.last_live();
  uint64_t bytes = 0;
  for (uint64_t back = 0; back < std::min(most_sequences, value(newest)); ++back, ++index_.steps) {
    const stream_seq at = newest - back;
    if (!contains(at)) continue;
    const attempt<uint64_t> size = size_of(at);
    bytes += size.known;
    if (size.needs_read || bytes > most_bytes) break;
    const auto message = reader_->read(at);
    if (!message) break;
    if (matches_filter(message->subject, filter)) return at;
  }
  return std::nullopt;
}

search_result stream_store::next(std::string_view filter, stream_seq from, size_t at_most) const {
  from = index_.next_live(from);
  if (from >= index_.marks.next) return {};
  if (filter == any_tail) return {outcome::found, from};
  const subject_filters filters{{std::string{filter}}};
  match_search search{1};
  for (;;) // at a damaged message, the next call would begin anew
    if (const search_result step = search.next(*this, filters, from, at_most);
        step.what != outcome::more || step.sequence > from)
      return step;
}

search_result stream_store::first_at(int64_t time) const {
  if (lacks_page()) return {outcome::needs_read, only_pages};
  for (const auto& in : index_.segments) {
    if (in->messages == 0 || in->last_time < time) continue;
    if (const search_result found = first_in(*in, time); found.what != outcome::none) return found;
  }
  return {};
}

search_result stream_store::first_in(const segment& in, int64_t time) const {
  const stream_seq end = index_.segment_end(in.first());
  stream_seq low = index_.next_live(in.first()); // messages before it are older
  stream_seq high = end;                         // those from here on are not
  // The first one is tried first: what expires is at the front.
  for (stream_seq half = low; low < high; half = low + (high - low) / 2) {
    const stream_seq middle = index_.next_live(half);
    if (middle >= high) {
      high = half;
      continue;
    }
    const auto message = reader_->read(middle);
    if (!message && message.error().code != errc::malformed) return {outcome::needs_read, middle};
    if (message && message->time >= time) high = middle;
    else low = middle + 1;
  }
  const stream_seq first = index_.next_live(high);
  return first < end ? search_result{outcome::found, first} : search_result{};
}

step_result stream_store::advance(last_search& search, const subject_filters& filters,
                                  size_t at_most, const last_search::finding& found) const {
  if (lacks_page()) return {false, only_pages};
  return search.advance(pages_, filters, at_most, found);
}

// Counting.

step_result stream_store::advance(message_count& count, const subject_filters& filters,
                                  size_t at_most) const {
  if (!filters.takes_all() && lacks_page()) return {false, only_pages};
  return count.advance(pages_, filters, at_most);
}

uint64_t stream_store::messages_from(stream_seq from) const { return index_.messages_from(from); }

result<uint64_t> stream_store::messages_from(std::string_view filter, stream_seq from) const {
  message_count count{from};
  const subject_filters filters{{std::string{filter}}};
  const auto done = wait_for_reads([&] { return advance(count, filters, ~size_t{0}).needs_read; });
  if (!done) return done.error();
  return count.messages();
}

bool stream_store::deleted(stream_seq& from, size_t at_most,
                           const std::function<bool(sequence_range)>& visit) const {
  const stream_marks& marks = index_.marks;
  for (from = std::max(from, marks.live); from < marks.next; ++from, ++index_.steps) {
    if (at_most-- == 0) return true;
    const stream_seq live = index_.next_live(from);
    if (live > from && !visit({from, live - from})) break;
    from = live;
  }
  return false;
}

// Reading.

result<place> stream_store::place_of(stream_seq sequence) const {
  if (is_page_withheld_ && contains(sequence) && lacks_page())
    return error{errc::unavailable, "would wait"};
  return reader_->place_of(sequence);
}

std::function<result<place>()> stream_store::place_later(stream_seq sequence) const {
  return reader_->place_later(sequence, files_);
}

result<message_view> stream_store::read(stream_seq sequence) const {
  if (is_page_withheld_ && contains(sequence) && lacks_page())
    return error{errc::unavailable, "would wait"};
  return reader_->read(sequence);
}

} // namespace troupe::storage
