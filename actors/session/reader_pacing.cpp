#include "actors/session/reader_pacing.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

void reader_pacing::count(const reader_terms& terms, const routing::message& m, int64_t bytes,
                          int64_t pending) {
  using enum config::slow_consumer_policy;
  if (m.producer.is_remote()) gate_.on_remote(bytes, pending);
  if (terms.policy == evict || (terms.policy == adaptive && is_hurried(m.hurry)))
    gate_.on_hurried(bytes, is_forced(m.hurry), pending);
}

bool reader_pacing::hold(const reader_terms& terms, const routing::message& m, int64_t bytes,
                         nanos now) {
  // From the end: it has most likely just been put there, and its earlier reads still come.
  auto it = std::find_if(held_.rbegin(), held_.rend(),
                         [&](const held_producer& one) { return one.who == m.producer; });
  const bool is_new = it == held_.rend();
  if (is_new) {
    if (m.producer.is_remote() && held_.size() >= longest_remote_line) return false;
    if (held_.empty())
      look_at_ = now + (gate_.lagging() ? flow_gate::look_every : flow_gate::soft_hold);
    choose_order(terms);
    held_.push_back({.who = m.producer, .is_consumer = !m.stream_subject.empty()});
    it = held_.rbegin();
    terms.port.pace(m.producer, terms.order(is_firm_));
  }
  it->is_hurried = it->sends_hurried = is_hurried(m.hurry);
  // Hurried publishers go first as long as the reader keeps up with them alone.
  if (!is_firm_ && (!it->is_hurried || gate_.is_crowded())) {
    ++it->messages;
    it->bytes = static_cast<uint32_t>(std::min<int64_t>(it->bytes + bytes, UINT32_MAX));
  }
  return is_new;
}

/// The new order comes before the end of the old one, so that no publisher slips through.
void reader_pacing::choose_order(const reader_terms& terms) {
  const bool firm = !gate_.lagging() || terms.policy == config::slow_consumer_policy::pace;
  if (std::exchange(is_firm_, firm) == firm) return;
  for (const held_producer& one : held_) {
    terms.port.pace(one.who, terms.order(firm));
    terms.port.pace(one.who, {firm ? pace_order::lag_over : pace_order::release});
  }
}

void reader_pacing::look(int64_t taken, bool is_held, nanos now) {
  gate_.on_hold_expired();
  gate_.look(taken, is_held, now);
  look_at_ = now + flow_gate::look_every;
}

void reader_pacing::settle(const reader_terms& terms, int64_t pending) {
  // The hurried messages on a link may outlast the hurry of their publisher.
  const bool delays_hurried =
      gate_.is_crowded() && std::ranges::any_of(held_, &held_producer::sends_hurried);
  release(terms, gate_.release(held_.size(), pending));
  choose_order(terms);
  if (is_firm_) return;
  const bool hurries =
      terms.policy == config::slow_consumer_policy::evict || (delays_hurried && gate_.is_crowded());
  for (held_producer& one : held_) {
    if (hurries && !std::exchange(one.is_hurried, true))
      terms.port.pace(one.who, {pace_order::kept_up});
    if (one.messages == 0) continue;
    const uint32_t bytes = terms.link == 0 ? one.bytes : 0;
    terms.port.pace(one.who, {pace_order::stall, 0, one.messages, bytes});
    one.messages = one.bytes = 0;
  }
}

void reader_pacing::release(const reader_terms& terms, size_t count) {
  const auto end = held_.begin() + static_cast<ptrdiff_t>(count);
  for (auto one = held_.begin(); one != end; ++one)
    terms.port.pace(one->who, {is_firm_ ? pace_order::release : pace_order::lag_over});
  held_.erase(held_.begin(), end);
}

} // namespace troupe
