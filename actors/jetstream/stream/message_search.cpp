#include "actors/jetstream/stream/message_search.hpp"

#include <algorithm>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

using search_outcome = storage::search_result::outcome;

stream_seq first_message_from(const storage::stream_store& store, stream_seq from) {
  const storage::search_result next = store.next(any_tail, from, 1);
  return next.what == search_outcome::found ? next.sequence : stream_seq{UINT64_MAX};
}

} // namespace

answer<stream_seq> sequence_at(const storage::stream_store& store, const api_time& time) {
  const storage::search_result first = store.first_at(time.unix_ns());
  if (first.what == search_outcome::needs_read) return {{}, {}, first.sequence};
  return {first.what == search_outcome::found ? first.sequence : store.totals().last + 1};
}

answer<stream_seq> seek_match(const storage::stream_store& store, std::string_view filter,
                              stream_seq& from) {
  const storage::search_result next = store.next(filter, from, items_per_step);
  if (next.what == search_outcome::none) return {stream_seq{}};
  from = next.sequence;
  if (next.what == search_outcome::needs_read) return {{}, {}, from};
  if (next.what == search_outcome::more) return {};
  return {from};
}

answer<stream_seq> single_search::step(const storage::stream_store& store,
                                       const message_get_request& what) {
  if (const std::string& filter = what.last_by_subj; !filter.empty()) {
    if (filter == any_tail || !has_wildcard(filter))
      return {store.last(filter).value_or(stream_seq{})};
    const auto note = [this](std::string_view, const storage::subject_state& of) {
      at_ = std::max(at_, of.last);
    };
    if (store.subjects(filter, next_subject_, items_per_step, note)) return {};
    if (at_ == stream_seq{} || store.contains(at_)) return {at_};
    return {store.last(filter).value_or(stream_seq{})}; // it was replaced between the steps
  }
  if (at_ == stream_seq{} && what.start_time) {
    answer<stream_seq> start = sequence_at(store, *what.start_time);
    if (!start.value) return start;
    at_ = *start.value;
  }
  at_ = std::max(at_, stream_seq{what.seq});
  if (!what.next_by_subj.empty()) return seek_match(store, what.next_by_subj, at_);
  return {store.contains(at_) ? at_ : stream_seq{}};
}

answer<bool> last_per_subject_search::step(const storage::stream_store& store,
                                           const std::vector<std::string>& filters,
                                           stream_seq up_to, std::size_t at_most) {
  constexpr std::size_t cost_of_search = items_per_step / 16;
  step_budget budget;
  const auto note = [&](std::string_view subject, const storage::subject_state& of) {
    if (of.first <= up_to) candidates_.emplace(subject, of.last <= up_to ? of.last : of.first);
  };
  for (; filter_ < filters.size(); ++filter_, next_subject_.clear()) {
    if (!budget) return {};
    const bool has_more = store.subjects(filters[filter_], next_subject_, items_per_step, note);
    if (candidates_.size() > at_most) return {false};
    if (has_more) return {};
    budget.spend(has_wildcard(filters[filter_]) ? cost_of_search : 1);
  }
  while (!candidates_.empty()) {
    if (!budget) return {};
    auto& [subject, best] = *candidates_.begin();
    from_ = std::max(from_, best + 1);
    const answer<stream_seq> next = seek_match(store, subject, from_);
    if (!next.value && from_ <= up_to) return {{}, {}, next.needs_read};
    budget.spend(std::min<std::uint64_t>(from_ - best, cost_of_search));
    if (next.value != stream_seq{} && from_ <= up_to) {
      best = from_;
      continue;
    }
    found.push_back(best);
    candidates_.erase(candidates_.begin());
    from_ = {};
  }
  return {true};
}

void keep_search::move_window(const storage::stream_store& store) {
  const auto back = [this](std::uint64_t n) { return high_ - std::min(n, value(high_)); };
  high_ = low_;
  // A mirror's gap may span any number of sequences.
  for (std::uint64_t n = items_per_step; n > 0 && first_message_from(store, back(n)) >= high_;
       n *= 2)
    high_ = back(n);
  at_ = low_ = back(items_per_step);
}

answer<stream_seq> keep_search::step(const storage::stream_store& store, std::string_view filter) {
  for (step_budget budget; budget; budget.spend()) {
    at_ = first_message_from(store, at_);
    if (at_ >= high_) {
      if (matches_.size() >= keep_) return {matches_[matches_.size() - keep_]};
      if (low_ <= store.totals().first) return {stream_seq{}};
      keep_ -= matches_.size();
      matches_.clear();
      move_window(store);
      continue;
    }
    if (filter == any_tail) {
      matches_.push_back(at_);
    } else {
      const auto m = store.read(at_);
      if (would_wait(m)) return {{}, {}, at_};
      budget.spend(m);
      if (m && matches_filter(m->subject, filter)) matches_.push_back(at_);
    }
    ++at_;
  }
  return {};
}

} // namespace troupe::jetstream
