#include "actors/raft/memory_budget.hpp"

#include <algorithm>
#include <vector>

namespace troupe::raft {

void memory_budget::set_most_catchup(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  most_catchup_ = bytes;
  grant(lock, nullptr);
}

catchup_ticket* memory_budget::next_in_turn() const {
  catchup_ticket* oldest = nullptr;
  for (const auto& [id, node] : followers_) {
    if (node.waiting.empty()) continue;
    catchup_ticket* first = node.waiting.front();
    if (node.granted == 0) return first;
    if (oldest == nullptr || first->number_ < oldest->number_) oldest = first;
  }
  return oldest != nullptr && catchup_ + oldest->bytes_ <= most_catchup_ ? oldest : nullptr;
}

void memory_budget::grant(std::unique_lock<std::mutex>& lock, const catchup_ticket* asker) {
  std::vector<std::function<void()>> wakes;
  while (catchup_ticket* next = next_in_turn()) {
    follower_node& node = followers_[next->follower_];
    node.waiting.pop_front();
    ++node.granted;
    catchup_ += next->bytes_;
    if (next != asker) wakes.push_back(std::move(next->wake_));
    next->is_granted_ = true;
  }
  lock.unlock();
  for (const std::function<void()>& wake : wakes)
    wake();
}

catchup_ticket::catchup_ticket(std::shared_ptr<memory_budget> budget, node_id follower,
                               std::uint64_t bytes, std::function<void()> wake)
    : budget_(std::move(budget)), follower_(follower), bytes_(bytes), wake_(std::move(wake)) {
  std::unique_lock lock(budget_->mutex_);
  std::list<catchup_ticket*>& waiting = budget_->followers_[follower_].waiting;
  place_ = waiting.insert(waiting.end(), this);
  number_ = ++budget_->requests_;
  budget_->grant(lock, this);
}

catchup_ticket::~catchup_ticket() {
  std::unique_lock lock(budget_->mutex_);
  memory_budget::follower_node& node = budget_->followers_[follower_];
  if (is_granted()) {
    --node.granted;
    budget_->catchup_ -= bytes_;
  } else {
    node.waiting.erase(place_);
  }
  budget_->grant(lock, this);
}

void catchup_ticket::resize(std::uint64_t bytes) {
  std::unique_lock lock(budget_->mutex_);
  if (is_granted()) budget_->catchup_ += bytes - bytes_;
  bytes_ = bytes;
  budget_->grant(lock, this);
}

std::uint64_t budget_share::keep(std::uint64_t wanted) {
  constexpr auto relaxed = std::memory_order_relaxed;
  if (wanted == 0 && kept_ == 0) return 0;
  if (kept_ == 0) budget_->keepers_.fetch_add(1, relaxed);
  const std::uint64_t most = budget_->most_kept_, others = budget_->kept_.load(relaxed) - kept_;
  const auto free_of = [others](std::uint64_t bound) { return bound - std::min(bound, others); };
  const std::uint64_t equal_share = most / budget_->keepers_.load(relaxed);
  const std::uint64_t allowed =
      std::min({wanted, std::max(free_of(most), equal_share), free_of(most + most / 2)});
  if (allowed != kept_) budget_->kept_.fetch_add(allowed - kept_, relaxed);
  if (allowed == 0) budget_->keepers_.fetch_sub(1, relaxed);
  return kept_ = allowed;
}

} // namespace troupe::raft
