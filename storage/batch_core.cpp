#include "storage/batch_core.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

/// A busy machine makes single waits fail, and a pause for each would cost most of the gain.
void batch_core::on_failure(nanos now) {
  constexpr unsigned per_failure = 3, max_penalty = 12;
  penalty_ = std::min(penalty_ + per_failure, max_penalty);
  if (penalty_ == max_penalty) paused_until_ = now + std::chrono::seconds{1};
}

void batch_core::on_batch(nanos now) {
  const std::uint64_t missing = awaited_ - std::min(awaited_, waiting_);
  if (has_held_ && now >= hold_until_ && missing * 2 > in_batch_) on_failure(now);
  else if (has_held_ && missing == 0) penalty_ /= 2;
  in_batch_ = std::exchange(waiting_, 0);
  awaited_ = 0;
  has_held_ = false;
}

void batch_core::on_sync(nanos took) {
  sync_time_ = std::min(took, std::exchange(last_sync_, took));
}

void batch_core::on_commit(nanos now) {
  constexpr nanos max_hold = std::chrono::milliseconds{50};
  awaited_ = is_paused(now) ? 0 : waiting_ + in_batch_;
  hold_until_ = now + std::min(sync_time_ / 2, max_hold);
}

bool batch_core::holds(nanos now) {
  const bool is_held = lacks_publishes() && now < hold_until_;
  has_held_ = has_held_ || is_held;
  return is_held;
}

} // namespace troupe::storage
