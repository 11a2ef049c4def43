#include "actors/jetstream/consumer/message_cursor.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"

namespace troupe::jetstream {
namespace {

/// Little, since a stream seeks for all its consumers when it opens.
constexpr std::size_t steps_of_seek = 128;

} // namespace

using search_outcome = storage::search_result::outcome;

message_cursor::message_cursor(const storage::stream_store& store, storage::subject_filters filters)
    : store_(&store), filters_(std::move(filters)) {}

void message_cursor::seek(stream_seq from, bool last_per_subject) {
  const storage::stream_marks& marks = store_->marks();
  on_emptied();
  matches_ = storage::match_search{};
  ahead_ = {};
  position_ = from;
  search_ = std::max(from, last_per_subject ? marks.next : marks.live);
  listed_before_ = marks.next;
  if (last_per_subject) listing_.emplace();
  else count_.emplace(search_);
  static_cast<void>(prepare(steps_of_seek)); // the next step meets a miss again
}

storage::step_result message_cursor::prepare(std::size_t at_most) {
  if (count_) {
    const storage::step_result step = store_->advance(*count_, filters_, at_most);
    if (!step.is_done) return step;
    set_counted(count_->messages());
    search_ = count_->first();
    count_.reset();
  }
  if (!listing_) return {true};
  // A subject that has got a message meanwhile needs no older one.
  const auto list = [this](std::string_view, stream_seq last) {
    if (last >= position_ && last < listed_before_) listed_.insert(last);
  };
  const storage::step_result step = store_->advance(*listing_, filters_, at_most, list);
  if (step.is_done) listing_.reset();
  return step;
}

void message_cursor::set_counted(std::uint64_t count) {
  passed_ = appends_->messages - count;
  if (count > 0) return;
  appends_->is_awaited = true;
  overtaken_.clear();
}

bool message_cursor::may_count_removed() const {
  if (!store_->is_unsettled()) return false;
  if (!listed_.empty() && listed_.first() < store_->marks().live) return true;
  if (takes_all() || counted() == 0) return false;
  return search_ < store_->marks().live
         || (!overtaken_.empty() && end_of(overtaken_.back()) > store_->settled_before());
}

void message_cursor::follow_front() {
  const stream_seq front = store_->marks().live;
  listed_.erase_before(front);
  if (search_ < front) {
    if (takes_all()) set_counted(store_->messages());
    else if (store_->is_unsettled()) overtaken_.push_back({search_, front - search_});
    search_ = front;
    search_is_match_ = false;
  }
  if (!overtaken_.empty() && end_of(overtaken_.front()) <= store_->settled_before())
    std::erase_if(overtaken_,
                  [&](const auto& range) { return end_of(range) <= store_->settled_before(); });
}

storage::search_result message_cursor::peek() {
  if (!is_ready()) {
    const storage::step_result step = prepare(items_per_step);
    if (step.needs_read) return {search_outcome::needs_read, *step.needs_read};
    if (!step.is_done) return {search_outcome::more, search_};
  }
  follow_front();
  for (; !listed_.empty(); listed_.erase(listed_.first()))
    if (store_->contains(listed_.first())) return {search_outcome::found, listed_.first()};
  if (!search_is_match_) {
    const storage::search_result next =
        counted() == 0
            ? storage::search_result{}
            : matches_.next(*store_, filters_, std::max(search_, ahead_), items_per_step);
    if (next.what == search_outcome::none) {
      set_counted(0);
      position_ = search_ = std::max(search_, store_->marks().next);
      return next;
    }
    search_ = next.sequence;
    search_is_match_ = next.what == search_outcome::found;
    if (!search_is_match_) return next;
  }
  return overtaken_.empty() ? storage::search_result{search_outcome::found, search_} : look_ahead();
}

storage::search_result message_cursor::look_ahead() {
  matches_.on_taken(*store_, filters_, search_);
  const storage::search_result next =
      matches_.next(*store_, filters_, std::max(search_ + 1, ahead_), items_per_step);
  if (next.what == search_outcome::none) {
    ahead_ = store_->marks().next;
    overtaken_.clear();
    set_counted(1);
  } else {
    ahead_ = next.sequence;
    if (next.what != search_outcome::found) return next;
  }
  return {search_outcome::found, search_};
}

void message_cursor::pass(stream_seq seq) {
  position_ = seq + 1;
  if (listed_.erase(seq)) return;
  uncount(1);
  if (counted() > 0) matches_.on_taken(*store_, filters_, seq);
  search_ = std::max(position_, ahead_);
  search_is_match_ = false;
}

void message_cursor::count_by(std::shared_ptr<append_count> appends) {
  const std::uint64_t count = counted();
  appends_ = std::move(appends);
  appends_->is_awaited = true;
  set_counted(count);
}

void message_cursor::on_append(stream_seq seq, std::string_view subject) {
  if (count_) count_->on_append(seq, subject);
  if (count_ || seq < search_) return uncount(1);
  if (counted() > 1) return;
  search_ = seq;
  search_is_match_ = true;
}

void message_cursor::on_remove(stream_seq seq, std::string_view subject) {
  if (count_) return count_->on_remove(seq, subject);
  if (seq == search_) search_is_match_ = false;
  if (seq >= search_) uncount(1);
  else listed_.erase(seq);
}

void message_cursor::on_settled(std::string_view subject, std::span<const stream_seq> gone) {
  if (count_) {
    for (const stream_seq seq : gone)
      count_->on_remove(seq, subject);
    return;
  }
  listed_.erase_before(store_->marks().live);
  const auto from = [gone](stream_seq seq) {
    return static_cast<std::uint64_t>(gone.end() - std::ranges::lower_bound(gone, seq));
  };
  std::uint64_t messages = from(search_);
  for (auto range = std::ranges::upper_bound(overtaken_, gone.front(), {},
                                             [](const auto& one) { return end_of(one); });
       range != overtaken_.end() && range->first <= gone.back(); ++range)
    messages += from(range->first) - from(end_of(*range));
  uncount(messages);
}

void message_cursor::on_settled_span(const storage::message_span& gone) {
  const stream_seq front = store_->marks().live;
  listed_.erase_before(front);
  const auto touched = std::ranges::upper_bound(overtaken_, gone.first, {},
                                                [](const auto& one) { return end_of(one); });
  const bool is_touched = touched != overtaken_.end() && touched->first <= gone.last;
  if (gone.last < search_ && !is_touched) return;
  const bool is_counted =
      gone.first >= search_
      || (is_touched && touched->first <= gone.first && gone.last < end_of(*touched));
  if (is_counted && !count_) return uncount(gone.messages);
  // The cursor stood among those messages, and only their object knows where.
  set_counted(0);
  search_is_match_ = false;
  search_ = std::max(search_, front);
  count_.emplace(search_);
}

void message_cursor::on_emptied() {
  count_.reset();
  listing_.reset();
  listed_ = {};
  search_is_match_ = false;
  set_counted(0);
}

} // namespace troupe::jetstream
