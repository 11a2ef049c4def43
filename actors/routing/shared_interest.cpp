#include "actors/routing/shared_interest.hpp"

#include <algorithm>
#include <stdexcept>
#include <thread>

namespace troupe::routing {

shared_interest::reader& shared_interest::add_reader() {
  const std::lock_guard lock(mutex_);
  return *readers_.emplace_back(std::make_unique<reader>());
}

uint64_t shared_interest::commit(std::span<const std::shared_ptr<const interest_batch>> batches) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(is_torn_, true))
    throw std::runtime_error("an earlier change of interest is lost");
  const uint64_t former = version_.load(std::memory_order_relaxed);
  apply(batches, copies_[(former + 1) % 2]);
  version_.store(former + 1);
  for (const auto& one : readers_)
    while (one->copy.load() == 1 + former % 2)
      std::this_thread::yield();
  apply(batches, copies_[former % 2]);
  is_torn_ = false;
  uint64_t watchers = 0;
  if (!watches_.empty())
    for (const auto& batch : batches)
      watchers |= watchers_of(*batch);
  return watchers;
}

void shared_interest::apply(std::span<const std::shared_ptr<const interest_batch>> batches,
                            table& to) const {
  for (const auto& batch : batches)
    for (const interest_change& one : batch->changes) {
      const filter_shape shape = shape_of(one.subject);
      bool flipped = false;
      if (!shape.valid
          || !to.index.apply(batch->from, one.subject, shape, one.queue, one.weight, flipped))
        continue;
      if (to.recent.size() < max_recent_changes) to.recent.emplace_back();
      to.recent[to.changes++ % max_recent_changes] =
          cache_key::of(one.subject, shape.literal, seed_);
    }
}

uint64_t shared_interest::watchers_of(const interest_batch& batch) const {
  uint64_t watchers = 0;
  for (const interest_change& change : batch.changes)
    if (const auto watched = watches_.find(hash_text(change.subject, seed_));
        watched != watches_.end())
      for (const remote_weight& one : watched->second)
        watchers |= place_bit(one.reactor);
  return watchers;
}

void shared_interest::watch(std::string_view subject, reactor_index by) {
  const std::lock_guard lock(mutex_);
  std::vector<remote_weight>& watchers = watches_[hash_text(subject, seed_)];
  const auto known = std::ranges::find(watchers, by, &remote_weight::reactor);
  if (known == watchers.end()) watchers.push_back({by, 1});
  else ++known->weight;
}

void shared_interest::unwatch(std::string_view subject, reactor_index by) {
  const std::lock_guard lock(mutex_);
  const auto watched = watches_.find(hash_text(subject, seed_));
  std::vector<remote_weight>& watchers = watched->second;
  const auto known = std::ranges::find(watchers, by, &remote_weight::reactor);
  if (--known->weight == 0) watchers.erase(known);
  if (watchers.empty()) watches_.erase(watched);
}

} // namespace troupe::routing
