// Decides which streams move together, and in which order.
//
// Streams share a pause where one would lose messages between two pauses: a copy and an origin that
// removes what is acknowledged, a mirror that answers its origin's direct gets, and a stream that
// stores what another one republishes. Otherwise a copy moves before its origin, which nats-server
// could not reach afterwards.
//
// Pure; O(streams + origins), and O(streams of its account) for each stream that republishes.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "protocol/jetstream/stream_config.hpp"

namespace troupe::jetstream {

struct planned_stream {
  std::string account;
  stream_config config;
  bool tells_positions = true; // of its sources
};

/// Without positions its sources go on behind the newest message that it still has.
inline bool may_copy_again(const planned_stream& one) {
  return !one.tells_positions && !one.config.sources.empty()
         && one.config.retention != retention_policy::limits;
}

struct move_group {
  std::vector<std::size_t> streams; // origins first
  /// Origins in other accounts or domains that may remove what is acknowledged. nats-server's copy
  /// would go on taking their messages.
  std::vector<std::string> unsafe_origins;
};

std::vector<move_group> plan_moves(std::span<const planned_stream> streams);

} // namespace troupe::jetstream
