#include "actors/jetstream/consumer/message_cursor.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t searched_per_peek = 4096;

} // namespace

using search_outcome = storage::search_result::outcome;

message_cursor::message_cursor(const storage::stream_store& store, std::vector<std::string> filters)
    : store_(&store), filters_(std::move(filters)) {
  if (filters_.empty()) filters_.emplace_back(any_tail);
  takes_all_ = filters_.front() == any_tail;
  for (const std::string& filter : filters_)
    set_.add(filter);
}

/// Visits each matching subject once, although filters such as `a.*` and `*.b` may share some.
template <class F>
void message_cursor::for_each_match(F&& visit) const {
  filter_set earlier;
  for (const std::string& filter : filters_) {
    std::string from;
    store_->subjects(filter, from, SIZE_MAX,
                     [&](std::string_view subject, const storage::subject_state& state) {
                       if (earlier.empty() || !earlier.contains(subject)) visit(subject, state);
                     });
    earlier.add(filter);
  }
}

void message_cursor::seek(stream_seq from, bool last_per_subject) {
  position_ = search_ = from;
  search_is_match_ = false;
  listed_.clear();
  if (!last_per_subject) return count_from_search();
  for_each_match([&](std::string_view, const storage::subject_state& state) {
    if (state.last >= from) listed_.push_back(state.last);
  });
  std::sort(listed_.begin(), listed_.end(), std::greater<>{});
  set_remaining(listed_.size());
  search_ = std::max(from, store_->totals().last + 1);
}

void message_cursor::set_remaining(std::uint64_t count) {
  passed_ = appends_->messages - count;
  if (count == 0) appends_->is_awaited = true;
}

void message_cursor::count_from_search() {
  search_is_match_ = false;
  const std::uint64_t all = store_->messages_from(search_);
  if (takes_all_ || all == 0) return set_remaining(all);
  std::uint64_t count = 0;
  stream_seq first{UINT64_MAX};
  std::vector<std::string> partly;
  for_each_match([&](std::string_view subject, const storage::subject_state& state) {
    if (state.last < search_) return;
    first = std::min(first, state.first);
    if (state.first >= search_) count += state.messages;
    else partly.emplace_back(subject);
  });
  for (const std::string& subject : partly)
    count += store_->messages_from(subject, search_);
  set_remaining(count);
  if (count > 0) search_ = std::max(search_, first);
}

storage::search_result message_cursor::peek() {
  for (; !listed_.empty(); listed_.pop_back())
    if (store_->contains(listed_.back())) return {search_outcome::found, listed_.back()};
  if (search_is_match_) return {search_outcome::found, search_};
  const storage::search_result next = remaining() == 0 ? storage::search_result{} : search();
  if (next.what == search_outcome::none) {
    set_remaining(0); // damaged messages are counted, but never found
    position_ = search_ = std::max(search_, store_->totals().last + 1);
    listed_.shrink_to_fit();
  } else {
    search_ = next.sequence;
    search_is_match_ = next.what == search_outcome::found;
  }
  return next;
}

storage::search_result message_cursor::search() {
  if (filters_.size() == 1) return store_->next(filters_.front(), search_, searched_per_peek);
  return store_->next_if([this](std::string_view subject) { return set_.contains(subject); },
                         search_, searched_per_peek);
}

void message_cursor::pass(stream_seq seq) {
  position_ = seq + 1;
  if (remaining() > 0) set_remaining(remaining() - 1);
  if (!listed_.empty()) return listed_.pop_back();
  search_ = position_;
  search_is_match_ = false;
}

void message_cursor::count_by(std::shared_ptr<append_count> appends) {
  const std::uint64_t count = remaining();
  appends_ = std::move(appends);
  appends_->is_awaited = true;
  set_remaining(count);
}

void message_cursor::on_append(stream_seq seq) {
  if (seq < search_) return set_remaining(remaining() - 1);
  if (remaining() > 1) return;
  search_ = seq;
  search_is_match_ = true;
}

void message_cursor::on_remove(stream_seq seq) {
  if (seq == search_) search_is_match_ = false;
  const bool was_left =
      seq >= search_ || std::binary_search(listed_.begin(), listed_.end(), seq, std::greater<>{});
  if (was_left && remaining() > 0) set_remaining(remaining() - 1);
}

void message_cursor::on_remove_before(stream_seq seq) {
  while (!listed_.empty() && listed_.back() < seq) {
    if (store_->contains(listed_.back())) on_remove(listed_.back());
    listed_.pop_back();
  }
  if (search_ >= seq || remaining() == 0) return;
  search_ = seq;
  count_from_search();
}

} // namespace troupe::jetstream
