#include "actors/fetch/kept_connections.hpp"

#include <utility>

namespace troupe {

curl_multi kept_connections::take() {
  std::lock_guard lock(mutex_);
  if (idle_.empty()) return nullptr;
  curl_multi out = std::move(idle_.back());
  idle_.pop_back();
  return out;
}

void kept_connections::keep(curl_multi connection) {
  std::lock_guard lock(mutex_);
  if (idle_.size() >= max_idle_) return;
  idle_until_ = std::chrono::steady_clock::now() + idle_time_;
  closer_.run_within(idle_time_);
  idle_.push_back(std::move(connection));
}

timed_task::pause kept_connections::close_if_idle() {
  std::vector<curl_multi> closed; // not under the lock
  std::lock_guard lock(mutex_);
  if (const auto left = idle_until_ - std::chrono::steady_clock::now(); left.count() > 0)
    return left;
  closed.swap(idle_);
  return std::nullopt;
}

} // namespace troupe
