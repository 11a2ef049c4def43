#include "actors/jetstream/stream/dedupe_table.hpp"

#include "actors/jetstream/stream/wall_time.hpp"
#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {

std::optional<stream_seq> dedupe_table::find(std::string_view id, std::int64_t now) const {
  const auto found = find_exactly(id, now);
  if (found || newest_hashed_ == INT64_MIN || later_by(newest_hashed_, window_) <= now)
    return found;
  return find_exactly(storage::hashed_id(storage::hash_of_id(id)), now);
}

std::optional<stream_seq> dedupe_table::find_exactly(std::string_view id, std::int64_t now) const {
  const auto at = by_id_.find(id);
  if (at == by_id_.end() || later_by(at->second->time, window_) <= now) return std::nullopt;
  return at->second->seq;
}

void dedupe_table::add(std::string_view id, stream_seq seq, std::int64_t now) {
  if (window_.count() <= 0) return;
  forget_old(now, 2);
  if (!index(by_time_.emplace_back(entry{std::string(id), seq, now}))) by_time_.pop_back();
}

void dedupe_table::add_older(std::string_view id, stream_seq seq, std::int64_t time) {
  if (index(by_time_.emplace_front(entry{std::string(id), seq, time}))) --front_;
  else by_time_.pop_front();
}

bool dedupe_table::index(const entry& added) {
  if (storage::is_hashed_id(added.id)) newest_hashed_ = std::max(newest_hashed_, added.time);
  const auto [known, is_new] = by_id_.try_emplace(added.id, &added);
  if (is_new) return true;
  if (known->second->seq >= added.seq) return false;
  by_id_.erase(known); // its key points into the older entry
  by_id_.emplace(added.id, &added);
  return true;
}

void dedupe_table::forget_old(std::int64_t now, std::size_t at_most) {
  for (; at_most > 0 && !by_time_.empty() && later_by(by_time_.front().time, window_) <= now;
       --at_most) {
    const auto at = by_id_.find(by_time_.front().id);
    if (at != by_id_.end() && at->second == &by_time_.front()) by_id_.erase(at);
    expired_ = std::max(expired_, by_time_.front().seq);
    by_time_.pop_front();
    ++front_;
  }
}

void dedupe_table::forget_after(stream_seq last) {
  expired_ = std::min(expired_, last);
  for (; !by_time_.empty() && by_time_.back().seq > last; by_time_.pop_back())
    by_id_.erase(by_time_.back().id);
}

std::int64_t dedupe_table::next_due() const {
  if (by_time_.empty()) return never;
  return later_by(later_by(by_time_.front().time, window_), std::chrono::seconds(1));
}

} // namespace troupe::jetstream
