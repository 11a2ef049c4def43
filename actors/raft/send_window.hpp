// The bytes that one port has under way to one peer, by channel.
//
// A link holds its publishers from a backlog of 48 MiB on, and a port cannot be held. So all ports
// together keep at most 32 MiB and a piece each under way: 24 MiB that any of them may take, and a
// share of 8 MiB for each. A port without room therefore always awaits an ack of its own.
//
// Acks name a position and a channel keeps its order, so the ack of a probe also frees what was
// lost.
//
// Pure. Thread: its port's reactor; `of_all_ports` is shared.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::raft {

class send_window {
public:
  static constexpr std::uint64_t common_bytes = std::uint64_t{24} * 1024 * 1024;
  static constexpr std::uint64_t reserved_bytes = std::uint64_t{8} * 1024 * 1024;

  send_window(std::atomic<std::uint64_t>& of_all_ports, std::size_t ports, std::size_t channels)
      : of_all_ports_(of_all_ports), share_(reserved_bytes / ports), channels_(channels) {}

  std::size_t channels() const { return channels_.size(); }
  bool has_room() const {
    return under_way_ < share_ || of_all_ports_.load(std::memory_order_relaxed) < common_bytes;
  }
  std::uint64_t position(std::size_t channel) const { return channels_[channel].sent; }

  void on_sent(std::size_t channel, std::size_t bytes);
  /// False: nothing was sent there.
  bool on_ack(std::size_t channel, std::uint64_t position);

  // Each returns the channels that need a probe now.

  /// Those with bytes for which no ack was asked yet.
  std::vector<std::size_t> on_blocked();
  /// Those that have awaited an ack for a whole tick.
  std::vector<std::size_t> on_tick();
  /// Those that await one: pieces and probes may be lost.
  std::vector<std::size_t> on_peer_back();

private:
  struct channel_state {
    std::uint64_t sent = 0, acked = 0, probed = 0, sent_by_last_tick = 0;
  };

  template <class IsDue>
  std::vector<std::size_t> probe_if(IsDue is_due);

  std::atomic<std::uint64_t>& of_all_ports_;
  const std::uint64_t share_;
  std::vector<channel_state> channels_;
  std::uint64_t under_way_ = 0;
};

} // namespace troupe::raft
