#include "actors/jetstream/stream/id_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

void id_queue::put(std::uint64_t at, const storage::stored_id& id) {
  const std::uint64_t blocks =
      std::max(at + 1, end_) / block_ids - std::min(at, first_) / block_ids + 1;
  if (blocks > ring_.size()) {
    std::vector<std::unique_ptr<block>> larger(std::max<std::size_t>(2, 2 * ring_.size()));
    for (std::uint64_t n = first_ / block_ids, left = ring_.size(); left > 0; ++n, --left)
      larger[n & (larger.size() - 1)] = std::move(ring_[n & (ring_.size() - 1)]);
    ring_ = std::move(larger);
  }
  std::unique_ptr<block>& in = ring_[place_of(at)];
  if (!in) in = std::make_unique<block>();
  in->ids[at % block_ids] = id;
}

std::uint64_t id_queue::push_front(const storage::stored_id& id) {
  put(first_ - 1, id);
  return --first_;
}

std::uint64_t id_queue::push_back(const storage::stored_id& id) {
  // The first id begins a block, so that a stream with a few ids pays for only one.
  if (empty()) first_ = end_ = (end_ + block_ids - 1) / block_ids * block_ids;
  put(end_, id);
  return end_++;
}

void id_queue::drop(std::uint64_t at, bool ends_block) {
  if (empty()) ring_ = decltype(ring_)();
  else if (ends_block) ring_[place_of(at)].reset();
  else if (const block& in = block_of(at); in.texts)
    std::string().swap((*in.texts)[at % block_ids]);
}

void id_queue::pop_front() {
  ++first_;
  drop(first_ - 1, first_ % block_ids == 0);
}

void id_queue::pop_back() {
  --end_;
  drop(end_, end_ % block_ids == 0);
}

std::string_view id_queue::text(std::uint64_t at) const {
  const block& in = block_of(at);
  return in.texts ? std::string_view{(*in.texts)[at % block_ids]} : std::string_view{};
}

void id_queue::set_text(std::uint64_t at, std::string_view text) {
  block& in = block_of(at);
  if (!in.texts) in.texts = std::make_unique<std::array<std::string, block_ids>>();
  (*in.texts)[at % block_ids] = text;
}

} // namespace troupe::jetstream
