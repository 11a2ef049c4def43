// The store's lookups.
#include <algorithm>
#include <string>
#include <string_view>

#include "protocol/subject/subject.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {
namespace {

using outcome = search_result::outcome;

/// What every subject begins with that the filter matches.
std::string_view literal_part(std::string_view filter) {
  size_t end = 0;
  for (const std::string_view token : subject_tokens{filter}) {
    if (token == any_token || token == any_tail) return filter.substr(0, end);
    end += token.size() + 1;
  }
  return filter;
}

subject_state state_of(const message_index& index, message_index::entry e) {
  index.find_last(e);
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

int64_t stream_store::first_time() const {
  if (index_.messages() == 0) return 0;
  if (timed_ != index_.marks.live)
    if (const auto message = reader_->read(index_.marks.live)) {
      timed_ = message->sequence;
      first_time_ = message->time;
    }
  return first_time_;
}

std::optional<subject_state> stream_store::subject(std::string_view subject) const {
  const auto e = index_.subject(subject);
  return e ? std::optional{state_of(index_, *e)} : std::nullopt;
}

bool stream_store::contains(stream_seq sequence) const {
  return static_cast<bool>(index_.find(sequence));
}

bool stream_store::subjects(
    std::string_view filter, std::string& from, size_t at_most,
    const std::function<void(std::string_view, const subject_state&)>& visit) const {
  const std::string_view prefix = literal_part(filter);
  if (prefix.size() == filter.size()) {
    if (const auto state = from <= filter ? subject(filter) : std::nullopt) visit(filter, *state);
    return false;
  }
  bool more = false;
  const std::string begin = std::max<std::string>(from, std::string{prefix});
  index_.subjects().visit(begin, [&](std::string_view subject, message_index::entry e) {
    if (!subject.starts_with(prefix)) return false;
    if (at_most == 0) {
      more = true;
      from = subject;
      return false;
    }
    --at_most;
    if (matches_filter(subject, filter) && index_.normalize(e)) visit(subject, state_of(index_, e));
    return true;
  });
  return more;
}

std::optional<stream_seq> stream_store::last(std::string_view filter) const {
  stream_seq found{};
  if (filter == any_tail) {
    found = index_.last_live();
  } else {
    std::string from;
    subjects(filter, from, ~size_t{0}, [&](std::string_view, const subject_state& state) {
      found = std::max(found, state.last);
    });
  }
  return found == stream_seq{} ? std::nullopt : std::optional{found};
}

search_result stream_store::next(std::string_view filter, stream_seq from, size_t at_most) const {
  const stream_marks& marks = index_.marks;
  from = std::max(from, marks.live);
  if (!has_wildcard(filter)) return next_literal(filter, from, at_most);
  if (filter != any_tail)
    return next_if([&](std::string_view s) { return matches_filter(s, filter); }, from, at_most);
  from = index_.next_live(from);
  return from < marks.next ? search_result{outcome::found, from} : search_result{};
}

search_result stream_store::next_if(const std::function<bool(std::string_view subject)>& matches,
                                    stream_seq from, size_t at_most) const {
  for (; at_most > 0; --at_most) {
    from = index_.next_live(from);
    if (from >= index_.marks.next) return {};
    const auto message = reader_->read(from);
    if (!message && message.error().code != errc::malformed) return {outcome::needs_read, from};
    if (message && matches(message->subject)) return {outcome::found, from};
    ++from;
  }
  return {outcome::more, from};
}

search_result stream_store::next_literal(std::string_view subject, stream_seq from,
                                         size_t at_most) const {
  const auto known = index_.subject(subject);
  if (!known) return {};
  const subject_state state = state_of(index_, *known);
  if (state.last < from) return {};
  if (from <= state.first) return {outcome::found, state.first};

  // Its messages lead from one to the next. Begin at the one before `from`, if it is of them.
  stream_seq at{};
  if (index_.find(from - 1))
    if (const auto before = reader_->read(from - 1); before && before->subject == subject)
      at = from - 1;
  if (at == stream_seq{} && state.messages <= at_most) at = state.first;
  if (at != stream_seq{}) {
    while (at != stream_seq{} && (at < from || !index_.find(at)))
      at = index_.next_of_subject(at);
    return at == stream_seq{} ? search_result{} : search_result{outcome::found, at};
  }
  return next_if([&](std::string_view s) { return s == subject; }, from, at_most);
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

uint64_t stream_store::messages_from(stream_seq from) const {
  from = std::max(from, index_.marks.live);
  uint64_t count = 0;
  for (auto at = index_.segments.rbegin(); at != index_.segments.rend(); ++at) {
    const segment& in = **at;
    if (in.index.first() >= from) {
      count += in.messages;
      continue;
    }
    if (in.messages == 0) break;
    for (size_t slot = in.index.find_from(from); slot < in.index.slots(); ++slot)
      count += in.index.live(slot) ? 1 : 0;
    break;
  }
  return count;
}

void stream_store::count(count_request& request, size_t at_most) const {
  if (request.filter == any_tail) {
    request.messages = messages_from(request.from);
    request.done = true;
    return;
  }
  const auto add = [&](std::string_view, const subject_state& state) {
    if (state.last < request.from) return;
    if (state.messages == index_.messages()) {
      request.messages += messages_from(request.from);
      return;
    }
    request.messages += state.messages;
    for (stream_seq at = state.first; at != stream_seq{} && at < request.from;
         at = index_.next_of_subject(at))
      if (index_.find(at)) --request.messages;
  };
  request.done = !subjects(request.filter, request.next_subject, at_most, add);
}

uint64_t stream_store::messages_from(std::string_view filter, stream_seq from) const {
  count_request request{std::string{filter}, from};
  count(request, ~size_t{0});
  return request.messages;
}

void stream_store::deleted(stream_seq from,
                           const std::function<bool(sequence_range)>& visit) const {
  const stream_marks& marks = index_.marks;
  for (from = std::max(from, marks.live); from < marks.next; ++from) {
    const stream_seq live = index_.next_live(from);
    if (live > from && !visit({from, live - from})) return;
    from = live;
  }
}

// Reading.

result<place> stream_store::place_of(stream_seq sequence) const {
  return reader_->place_of(sequence);
}

result<message_view> stream_store::read(stream_seq sequence) const {
  return reader_->read(sequence);
}

} // namespace troupe::storage
