#include "actors/raft/send_window.hpp"

#include <utility>

namespace troupe::raft {

bool send_window::on_sent(std::size_t channel, std::size_t bytes, nanos now) {
  constexpr std::uint64_t most_untimed_bytes = 1 << 20;
  constexpr std::size_t most_timed_probes = 64;
  constexpr std::chrono::milliseconds sample_interval{250};
  channel_state& one = channels_[channel];
  one.sent += bytes;
  under_way_ += bytes;
  untimed_bytes_ += bytes;
  route_.add(bytes);
  const bool is_due =
      now >= next_sample_at_ || untimed_bytes_ >= std::min(route_.limit() / 4, most_untimed_bytes);
  if (!is_due || one.timed.size() >= most_timed_probes) return false;
  untimed_bytes_ = 0;
  next_sample_at_ = now + sample_interval;
  one.probed = one.sent;
  one.timed.push_back({one.sent, route_.begin_sample(ports_, now)});
  return true;
}

bool send_window::on_ack(std::size_t channel, std::uint64_t position, nanos now) {
  if (channel >= channels_.size() || position > channels_[channel].sent) return false;
  if (position <= channels_[channel].acked) return true;
  const std::uint64_t freed = position - std::exchange(channels_[channel].acked, position);
  under_way_ -= freed;
  route_.remove(freed);
  std::vector<timed_probe>& timed = channels_[channel].timed;
  for (; !timed.empty() && timed.front().position <= position; timed.erase(timed.begin()))
    route_.end_sample(timed.front().sample, now);
  return true;
}

template <class IsDue>
std::vector<std::size_t> send_window::probe_if(IsDue is_due) {
  std::vector<std::size_t> due;
  for (std::size_t i = 0; i < channels_.size(); ++i) {
    channel_state& one = channels_[i];
    if (!is_due(one) || one.acked == one.sent) continue;
    one.probed = one.sent;
    due.push_back(i);
  }
  return due;
}

std::vector<std::size_t> send_window::on_blocked() {
  return probe_if([](const channel_state& one) { return one.probed < one.sent; });
}

std::vector<std::size_t> send_window::on_tick() {
  return probe_if([](channel_state& one) {
    return one.acked < std::exchange(one.sent_by_last_tick, one.sent);
  });
}

std::vector<std::size_t> send_window::on_peer_back() {
  for (channel_state& one : channels_)
    one.timed.clear();
  return probe_if([](const channel_state&) { return true; });
}

} // namespace troupe::raft
