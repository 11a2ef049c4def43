// The values that the liveness actor and the ports of a node share, and their messages.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "actors/raft/raft_network.hpp"
#include "actors/raft/route_budget.hpp"

namespace troupe::raft {

/// Any thread.
struct network_state {
  network_state(network_setup given, incarnation drawn) : setup(std::move(given)), start(drawn) {}

  const network_setup setup;
  const incarnation start;
  std::atomic<bool> is_stopped{false};
  std::atomic<bool> stands_aside{false}; // see `liveness_core::stands_aside`
  std::atomic<std::uint64_t> malformed_messages{0}, reassembled_bytes{0};
};

/// Of one incarnation of a peer. Any thread.
struct peer_gauges {
  peer_gauges(incarnation of, std::uint32_t its_reactors) : start(of), reactors(its_reactors) {}

  const incarnation start;
  const std::uint32_t reactors;
  std::atomic<bool> is_heard{false}; // by a port, since the last tick
  route_budget route;                // to it, of all ports
  std::atomic<route_budget::nanos> congested_until{route_budget::nanos::min()};
};

/// From the liveness actor to the ports, with each change and each tick. Immutable.
struct network_view {
  domain_id domain{};
  bool is_fit = false, has_sick_disk = false, stands_aside = false;
  bool is_tick = false, has_changed = false;
  std::vector<peer_state> peers;                    // sorted by id
  std::vector<std::shared_ptr<peer_gauges>> gauges; // in the same order
};
using network_view_ptr = std::shared_ptr<const network_view>;

/// Answered when the port's interest has left for the links.
struct open_port {};
struct stop_network {};

} // namespace troupe::raft

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::network_view_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::open_port)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::stop_network)
