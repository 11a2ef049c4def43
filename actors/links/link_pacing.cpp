#include "actors/links/link_pacing.hpp"

#include <algorithm>

namespace troupe::links {
namespace {

constexpr nanos longest_hold = std::chrono::seconds(1);

} // namespace

void link_pacing::hold(producers& list, const routing::producer_ref& who) {
  if (std::ranges::find(list, who) != list.end()) return;
  list.push_back(who);
  port_.hold(who);
}

void link_pacing::release(producers& list, size_t count) {
  for (size_t i = 0; i < count; ++i)
    port_.release(list[i]);
  list.erase(list.begin(), list.begin() + static_cast<ptrdiff_t>(count));
}

void link_pacing::on_sent(const routing::producer_ref& from, std::string_view subject,
                          int64_t pending, nanos now) {
  if (!slow_.empty()) {
    if (const auto it = slow_.find(flow_of(subject)); it != slow_.end()) {
      if (it->second.held.empty()) it->second.until = now + longest_hold;
      hold(it->second.held, from);
    }
  }
  if (!gate_.holds(pending) || now - moved_at_ > longest_hold) return;
  if (held_.empty())
    release_at_ = now + (gate_.lagging() ? flow_gate::look_every : flow_gate::soft_hold);
  hold(held_, from);
}

void link_pacing::on_signal(const pace_signal& signal, nanos now) {
  if (signal == pace_renewal) {
    for (auto& [number, flow] : slow_)
      flow.until = now + longest_hold;
    return;
  }
  if (signal.waits) {
    slow_flow& flow = slow_[signal.flow];
    ++flow.consumers;
    flow.until = now + longest_hold;
    return;
  }
  const auto it = slow_.find(signal.flow);
  if (it == slow_.end()) return;
  // Each time a consumer has room again all may send a little.
  release(it->second.held, it->second.held.size());
  if (--it->second.consumers == 0) slow_.erase(it);
}

void link_pacing::on_progress(int64_t pending, int64_t taken, nanos now) {
  if (!held_.empty() && release_at_ <= now) {
    gate_.on_hold_expired();
    gate_.look(taken, false, now);
    release_at_ = now + flow_gate::look_every;
  }
  if (now - moved_at_ > longest_hold) release(held_, held_.size());
  if (!held_.empty() || gate_.lagging()) release(held_, gate_.release(held_.size(), pending));
  for (auto& [subject, flow] : slow_)
    if (!flow.held.empty() && flow.until <= now) release(flow.held, flow.held.size());
}

nanos link_pacing::deadline() const {
  nanos next = held_.empty() ? nanos::max() : release_at_;
  for (const auto& [subject, flow] : slow_)
    if (!flow.held.empty()) next = std::min(next, flow.until);
  return next;
}

void link_pacing::release_all() {
  release(held_, held_.size());
  for (auto& [subject, flow] : slow_)
    release(flow.held, flow.held.size());
  slow_.clear();
}

} // namespace troupe::links
