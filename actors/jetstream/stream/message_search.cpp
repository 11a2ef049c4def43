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

answer<stream_seq> next_search::step(const storage::stream_store& store, stream_seq& from) {
  const storage::search_result next = matches_.next(store, filters_, from, items_per_step);
  if (next.what == search_outcome::none) return {stream_seq{}};
  from = next.sequence;
  if (next.what == search_outcome::needs_read) return {{}, {}, from};
  if (next.what == search_outcome::more) return {};
  matches_.on_taken(store, filters_, from);
  return {from};
}

storage::step_result lasts_range_search::step_to_oldest(const storage::stream_store& store) {
  oldest_ = std::min(oldest_, store.marks().next);
  const auto note = [this](std::string_view subject, stream_seq last) {
    oldest_ = std::min(oldest_, last);
    if (last <= newest_) return;
    newest_ = last;
    newest_subject_ = subject;
  };
  return store.advance(lasts_, filters_, step_size_, note);
}

storage::step_result lasts_range_search::step(const storage::stream_store& store) {
  if (const storage::step_result walk = step_to_oldest(store); !walk.is_done) return walk;
  if (newest_ == stream_seq{} || store.contains(newest_)) return {true};
  // It was replaced or removed between the steps.
  const stream_seq successor = store.last_of(newest_subject_).value_or(stream_seq{});
  const bool is_replaced = successor > newest_;
  newest_ = is_replaced ? successor : stream_seq{};
  if (is_replaced) return {true};
  lasts_ = storage::last_search{};
  step_size_ *= 2;
  return {};
}

answer<stream_seq> single_search::step(const storage::stream_store& store,
                                       const message_get_request& what) {
  if (const std::string& filter = what.last_by_subj; !filter.empty()) {
    if (filter == any_tail || !has_wildcard(filter))
      return {store.last(filter).value_or(stream_seq{})};
    if (!lasts_) lasts_ = std::make_unique<lasts_range_search>(std::vector{filter});
    if (const storage::step_result walk = lasts_->step(store); !walk.is_done)
      return {{}, {}, walk.needs_read};
    return {lasts_->newest()};
  }
  if (at_ == stream_seq{} && what.start_time) {
    answer<stream_seq> start = sequence_at(store, *what.start_time);
    if (!start.value) return start;
    at_ = *start.value;
  }
  at_ = std::max(at_, stream_seq{what.seq});
  if (what.next_by_subj.empty()) return {store.contains(at_) ? at_ : stream_seq{}};
  if (!next_) next_ = std::make_unique<next_search>(what.next_by_subj, 1);
  return next_->step(store, at_);
}

answer<bool> last_per_subject_search::step(const storage::stream_store& store,
                                           const std::vector<std::string>& filters,
                                           stream_seq up_to, std::size_t at_most) {
  if (!filters_) {
    filters_.emplace(filters);
    lasts_ = storage::last_search{up_to};
  }
  const storage::step_result walk =
      store.advance(lasts_, *filters_, items_per_step,
                    [this](std::string_view, stream_seq last) { found.push_back(last); });
  if (found.size() > at_most) return {false};
  return walk.is_done ? answer<bool>{true} : answer<bool>{{}, {}, walk.needs_read};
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
      if (m) budget.spend(storage::extra_steps(m->subject, filter));
      store.add_steps(1);
      if (m && matches_filter(m->subject, filter)) matches_.push_back(at_);
    }
    ++at_;
  }
  return {};
}

} // namespace troupe::jetstream
