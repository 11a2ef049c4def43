// The store's lookups.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/subject/level_skipper.hpp"
#include "protocol/subject/literal_prefix.hpp"
#include "storage/index/subject_filters.hpp"
#include "storage/match_search.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {
namespace {

using outcome = search_result::outcome;

subject_state state_of(const message_index& index, std::string_view subject,
                       message_index::entry e) {
  index.find_last(subject, e);
  return {e.messages, e.first, e.last};
}

} // namespace

store_state stream_store::state() const {
  store_state now = totals();
  now.first_time = first_time();
  return now;
}

uint64_t stream_store::size_of(stream_seq sequence) const {
  const auto at = index_.find(sequence);
  return at ? index_.accounted(at) : 0;
}

std::optional<stream_seq> stream_store::untimed_first() const {
  const stream_seq first = index_.marks.live;
  if (index_.messages() == 0 || timed_ == first) return std::nullopt;
  if (const auto message = reader_->read(first)) {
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

std::optional<subject_state> stream_store::subject(std::string_view subject) const {
  const auto e = index_.subject(subject);
  return e ? std::optional{state_of(index_, subject, *e)} : std::nullopt;
}

bool stream_store::contains(stream_seq sequence) const {
  return static_cast<bool>(index_.find(sequence));
}

bool stream_store::subjects(
    std::string_view filter, std::string& from, size_t at_most,
    const std::function<void(std::string_view, const subject_state&)>& visit) const {
  const std::string_view prefix = literal_prefix(filter);
  if (prefix.size() == filter.size()) {
    if (const auto state = from <= filter ? subject(filter) : std::nullopt) visit(filter, *state);
    return false;
  }
  bool more = false, seeks = false;
  level_skipper skipper{filter};
  const auto look = [&](std::string_view subject, message_index::entry e) {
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
    if (found == level_skipper::verdict::match && index_.normalize(e))
      visit(subject, state_of(index_, subject, e));
    return !seeks;
  };
  index_.subjects().visit(std::string{std::max<std::string_view>(from, prefix)}, look);
  while (std::exchange(seeks, false))
    index_.subjects().visit(std::string{skipper.target()}, look);
  return more;
}

std::optional<stream_seq> stream_store::last_of(std::string_view subject) const {
  const auto e = index_.subjects().find(subject);
  if (e && index_.find(e->last)) return e->last;
  const auto state = e ? this->subject(subject) : std::nullopt;
  return state ? std::optional{state->last} : std::nullopt;
}

std::optional<stream_seq> stream_store::last(std::string_view filter) const {
  constexpr size_t few_subjects = 256;
  if (!has_wildcard(filter)) return last_of(filter);
  stream_seq found{};
  const auto note = [&](std::string_view, const subject_state& state) {
    found = std::max(found, state.last);
  };
  if (filter == any_tail) {
    found = index_.last_live();
  } else if (std::string from; subjects(filter, from, few_subjects, note)) {
    if (const auto newest = last_among_newest(filter)) return newest;
    subjects(filter, from, ~size_t{0}, note);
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
    bytes += size_of(at);
    if (bytes > most_bytes) break;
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
  for (const auto& in : index_.segments) {
    if (in->messages == 0 || in->last_time < time) continue;
    if (const search_result found = first_in(*in, time); found.what != outcome::none) return found;
  }
  return {};
}

search_result stream_store::first_in(const segment& in, int64_t time) const {
  const segment_index& index = in.index;
  const auto live_from = [&](size_t slot) {
    while (slot < index.slots() && !index.live(slot))
      ++slot;
    return slot;
  };
  size_t low = live_from(index.find_from(index_.marks.live)); // messages before it are older
  size_t high = index.slots();                                // those from here on are not
  // The first one is tried first: what expires is at the front.
  for (size_t half = low; low < high; half = low + (high - low) / 2) {
    const size_t middle = live_from(half);
    if (middle >= high) {
      high = half;
      continue;
    }
    const auto message = reader_->read(index.sequence(middle));
    if (!message && message.error().code != errc::malformed)
      return {outcome::needs_read, index.sequence(middle)};
    if (message && message->time >= time) high = middle;
    else low = middle + 1;
  }
  const size_t slot = live_from(high);
  return slot < index.slots() ? search_result{outcome::found, index.sequence(slot)}
                              : search_result{};
}

// Counting.

uint64_t stream_store::messages_from(stream_seq from) const { return index_.messages_from(from); }

uint64_t stream_store::messages_from(std::string_view filter, stream_seq from) const {
  message_count count{from};
  count.advance(index_, subject_filters{{std::string{filter}}}, ~size_t{0});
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
  return reader_->place_of(sequence);
}

result<message_view> stream_store::read(stream_seq sequence) const {
  return reader_->read(sequence);
}

} // namespace troupe::storage
