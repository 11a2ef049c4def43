#include "storage/cold/range_cache.hpp"

#include <algorithm>
#include <exception>
#include <iterator>

#include "protocol/exception_text.hpp"

namespace troupe::storage {
namespace {

auto entry_with(auto& all, range_cache::key at) {
  auto one = all.upper_bound(at);
  if (one == all.begin()) return all.end();
  --one;
  return one->first.first == at.first && at.second < one->second.planned.end ? one : all.end();
}

} // namespace

range_cache::use range_cache::take(key at) {
  const std::lock_guard lock(mutex_);
  const auto found = entry_with(entries_, at);
  if (found == entries_.end() || found->second.at == stage::loading) return {};
  entry& one = found->second;
  const bool is_first = std::exchange(one.at, stage::used) == stage::unused;
  used_.splice(used_.end(), is_first ? unused_ : used_, one.place);
  if (is_first) used_bytes_ += one.planned.bytes;
  return {*one.outcome.get(), is_first};
}

std::optional<range_cache::plan> range_cache::covering(key at) const {
  const std::lock_guard lock(mutex_);
  const auto found = entry_with(entries_, at);
  return found == entries_.end() ? std::nullopt : std::optional{found->second.planned};
}

range_cache::surroundings range_cache::around(key at) const {
  surroundings known{.room = budget_ - std::min(budget_, bytes_ - used_bytes_)};
  const auto behind = entries_.upper_bound(at);
  if (behind != entries_.end() && behind->first.first == at.first)
    known.limit = behind->first.second;
  if (behind != entries_.begin())
    if (const auto& [first, before] = *std::prev(behind);
        first.first == at.first && before.planned.end == at.second)
      known.bytes_before = before.planned.bytes;
  return known;
}

result<cold_range_ptr> range_cache::fetch(key at, const planner& choose, const loader& load) {
  std::unique_lock lock(mutex_);
  if (const auto known = entry_with(entries_, at); known != entries_.end()) {
    const auto outcome = known->second.outcome;
    lock.unlock();
    return outcome.get();
  }
  const std::optional<plan> planned = choose(around(at));
  if (!planned) return cold_range_ptr{};
  while (bytes_ + planned->bytes > budget_ && !(used_.empty() && unused_.empty()))
    erase(entries_.find((used_.empty() ? unused_ : used_).front()));
  std::promise<result<cold_range_ptr>> promise;
  entries_.emplace(at, entry{*planned, promise.get_future().share()});
  bytes_ += planned->bytes;
  lock.unlock();
  result<cold_range_ptr> loaded = cold_range_ptr{};
  try {
    loaded = load(planned->end);
  } catch (...) { // the others that wait for the range have to hear of it
    loaded = error{errc::unavailable, exception_text(std::current_exception())};
  }
  lock.lock();
  promise.set_value(loaded);
  const auto one = entries_.find(at);
  if (loaded) {
    one->second.place = unused_.insert(unused_.end(), at);
    one->second.at = stage::unused;
  } else {
    erase(one);
  }
  return loaded;
}

void range_cache::erase(entries::iterator one) {
  const entry& gone = one->second;
  bytes_ -= gone.planned.bytes;
  if (gone.at == stage::used) used_bytes_ -= gone.planned.bytes;
  if (gone.at != stage::loading) (gone.at == stage::used ? used_ : unused_).erase(gone.place);
  entries_.erase(one);
}

void range_cache::forget(uint64_t object) {
  const std::lock_guard lock(mutex_);
  for (auto one = entries_.lower_bound({object, 0});
       one != entries_.end() && one->first.first == object;)
    erase(one++);
}

size_t range_cache::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

} // namespace troupe::storage
