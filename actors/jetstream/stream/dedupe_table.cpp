#include "actors/jetstream/stream/dedupe_table.hpp"

#include <algorithm>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {

std::optional<std::uint64_t> dedupe_table::position_of(const storage::id_hash& hash) const {
  const auto widen = [first = by_time_.first()](std::uint32_t low) {
    return first + static_cast<std::uint32_t>(low - first);
  };
  const auto low =
      by_hash_.find(hash, [&](std::uint32_t one) { return by_time_[widen(one)].hash == hash; });
  return low ? std::optional(widen(*low)) : std::nullopt;
}

std::optional<stream_seq> dedupe_table::find(std::string_view id, std::int64_t now) const {
  const auto at = position_of(storage::hash_of_id(id));
  if (!at || expiry_at(*at) <= now) return std::nullopt;
  return by_time_[*at].sequence;
}

void dedupe_table::add(storage::stored_id id) {
  if (window_.count() <= 0) return;
  forget_old(id.time, 2);
  if (const auto known = position_of(id.hash)) {
    if (by_time_[*known].sequence >= id.sequence) return;
    unindex(*known);
  }
  invariant(size() < UINT32_MAX);
  id.time = later_by(id.time, -shift_);
  by_hash_.insert(id.hash, static_cast<std::uint32_t>(by_time_.push_back(id)));
}

void dedupe_table::unindex(std::uint64_t at) {
  by_hash_.erase(by_time_[at].hash, static_cast<std::uint32_t>(at));
}

void dedupe_table::forget_old(std::int64_t now, std::size_t at_most) {
  for (; at_most > 0 && !by_time_.empty() && expiry_at(by_time_.first()) <= now; --at_most) {
    expired_ = std::max(expired_, by_time_[by_time_.first()].sequence);
    unindex(by_time_.first());
    by_time_.pop_front();
  }
}

void dedupe_table::forget_after(stream_seq last) {
  expired_ = std::min(expired_, last);
  for (; !by_time_.empty() && by_time_[by_time_.end() - 1].sequence > last; by_time_.pop_back())
    unindex(by_time_.end() - 1);
}

std::int64_t dedupe_table::next_due() const {
  if (by_time_.empty()) return never;
  return later_by(expiry_at(by_time_.first()), std::chrono::seconds(1));
}

} // namespace troupe::jetstream
