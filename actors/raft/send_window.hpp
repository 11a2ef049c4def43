// The bytes that one port has under way to one peer, by channel.
//
// A link holds its publishers from a backlog of 48 MiB on, and a port cannot be held. So all ports
// together keep at most 32 MiB and a piece each under way: the `route_budget`, which any of them
// may take, and a third of that in equal shares. A port without room therefore always awaits an ack
// of its own.
//
// Acks name a position and a channel keeps its order, so the ack of a probe also frees what was
// lost.
//
// Pure. Thread: its port's reactor; `route` is shared.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/raft/route_budget.hpp"

namespace troupe::raft {

class send_window {
public:
  using nanos = route_budget::nanos;

  send_window(route_budget& route, std::size_t ports, std::size_t channels)
      : route_(route), ports_(ports), channels_(channels) {}

  std::size_t channels() const { return channels_.size(); }
  bool has_room() const {
    const std::uint64_t limit = route_.limit();
    return route_.under_way() < limit
           || under_way_ < std::max(limit / 3 / ports_, route_budget::least_piece_bytes);
  }
  std::uint64_t position(std::size_t channel) const { return channels_[channel].sent; }

  /// True: a probe has to follow at once, and its ack measures the route.
  bool on_sent(std::size_t channel, std::size_t bytes, nanos now);
  /// False: nothing was sent there.
  bool on_ack(std::size_t channel, std::uint64_t position, nanos now);

  // Each returns the channels that need a probe now.

  /// Those with bytes for which no ack was asked yet.
  std::vector<std::size_t> on_blocked();
  /// Those that have awaited an ack for a whole tick.
  std::vector<std::size_t> on_tick();
  /// Those that await one: pieces and probes may be lost.
  std::vector<std::size_t> on_peer_back();

private:
  struct timed_probe {
    std::uint64_t position = 0;
    route_budget::sample sample;
  };
  struct channel_state {
    std::vector<timed_probe> timed;
    std::uint64_t sent = 0, acked = 0, probed = 0, sent_by_last_tick = 0;
  };

  template <class IsDue>
  std::vector<std::size_t> probe_if(IsDue is_due);

  route_budget& route_;
  const std::size_t ports_;
  std::vector<channel_state> channels_;
  std::uint64_t under_way_ = 0, untimed_bytes_ = 0;
  nanos next_sample_at_{};
};

} // namespace troupe::raft
