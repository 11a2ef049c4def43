#include "actors/auth/key_refresh_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/auth/key_set.hpp"

namespace troupe {

bool key_refresh_core::await(const key_port::callback& done, time now) {
  if (is_stopped_ || waiters_.size() >= max_waiters) return false;
  if (!is_fetching_ && due_ > now && now >= next_demand_) {
    due_ = now;
    next_demand_ = now + demand_gap;
  }
  if (!is_fetching_ && due_ >= now + login_timeout) return false;
  waiters_.push_back({done, now + login_timeout, !is_fetching_});
  return true;
}

void key_refresh_core::on_reload(time interval) {
  interval_ = interval;
  due_ = {};
}

void key_refresh_core::on_fetched(result<issuer_keys> fetched, time now) {
  is_fetching_ = false;
  release_all(static_cast<bool>(fetched));
  time pause = std::min(interval_, max_age);
  if (fetched) {
    pending_.renews_sessions = !keys_->set || !fetched->set->contains_all(*keys_->set);
    keys_ = std::make_shared<const issuer_keys>(std::move(*fetched));
    fetched_at_ = now;
  } else if (keys_->set && now - fetched_at_ >= max_age) {
    keys_ = std::make_shared<const issuer_keys>(issuer_keys{keys_->issuer, keys_->endpoints, {}});
  }
  if (fetched && keys_->set->size() > 0) {
    retry_pause_ = {};
  } else {
    retry_pause_ = std::clamp<time>(2 * retry_pause_, std::chrono::seconds(1), demand_gap);
    pause = std::min(pause, retry_pause_);
  }
  due_ = std::min(due_, now + pause);
}

key_refresh_core::effects key_refresh_core::stop() {
  is_stopped_ = true;
  release_all(false);
  return std::exchange(pending_, effects{});
}

void key_refresh_core::release_all(bool has_succeeded) {
  for (waiter& one : waiters_)
    pending_.released.push_back({std::move(one.done), {}, one.is_fresh && has_succeeded});
  waiters_.clear();
}

key_refresh_core::effects key_refresh_core::advance(time now) {
  for (; !waiters_.empty() && waiters_.front().until <= now; waiters_.pop_front())
    pending_.released.push_back({std::move(waiters_.front().done), {}, false});
  if (!is_fetching_ && due_ <= now) {
    pending_.fetches = is_fetching_ = true;
    due_ = time::max();
  }
  return std::exchange(pending_, effects{});
}

key_refresh_core::time key_refresh_core::deadline() const {
  return std::min(is_fetching_ ? time::max() : due_,
                  waiters_.empty() ? time::max() : waiters_.front().until);
}

} // namespace troupe
