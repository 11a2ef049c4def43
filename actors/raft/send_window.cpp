#include "actors/raft/send_window.hpp"

#include <utility>

namespace troupe::raft {

void send_window::on_sent(std::size_t channel, std::size_t bytes) {
  channels_[channel].sent += bytes;
  under_way_ += bytes;
  of_all_ports_.fetch_add(bytes, std::memory_order_relaxed);
}

bool send_window::on_ack(std::size_t channel, std::uint64_t position) {
  if (channel >= channels_.size() || position > channels_[channel].sent) return false;
  if (position <= channels_[channel].acked) return true;
  const std::uint64_t freed = position - std::exchange(channels_[channel].acked, position);
  under_way_ -= freed;
  of_all_ports_.fetch_sub(freed, std::memory_order_relaxed);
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
  return probe_if([](const channel_state&) { return true; });
}

} // namespace troupe::raft
