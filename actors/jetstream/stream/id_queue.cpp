#include "actors/jetstream/stream/id_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

std::uint64_t id_queue::push_back(const storage::stored_id& id) {
  // The first id begins a block, so that a stream with a few ids pays for only one.
  if (empty()) first_ = end_ = (end_ + block_ids - 1) / block_ids * block_ids;
  if (end_ / block_ids - first_ / block_ids >= ring_.size()) {
    std::vector<std::unique_ptr<block>> larger(std::max<std::size_t>(2, 2 * ring_.size()));
    for (std::uint64_t n = first_ / block_ids, left = ring_.size(); left > 0; ++n, --left)
      larger[n & (larger.size() - 1)] = std::move(ring_[n & (ring_.size() - 1)]);
    ring_ = std::move(larger);
  }
  std::unique_ptr<block>& in = ring_[place_of(end_)];
  if (!in) in = std::make_unique<block>();
  (*in)[end_ % block_ids] = id;
  return end_++;
}

void id_queue::drop(std::uint64_t at, bool ends_block) {
  if (empty()) ring_ = decltype(ring_)();
  else if (ends_block) ring_[place_of(at)].reset();
}

void id_queue::pop_front() {
  ++first_;
  drop(first_ - 1, first_ % block_ids == 0);
}

void id_queue::pop_back() {
  --end_;
  drop(end_, end_ % block_ids == 0);
}

} // namespace troupe::jetstream
