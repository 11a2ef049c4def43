// The message by which other threads reach a `group_member`, through its owning actor.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "actors/raft/member_context.hpp"
#include "protocol/result.hpp"

namespace troupe::raft {

struct log_result {
  struct written {
    result<void> how;
  };
  /// The lazy writes so far are durable.
  struct synced {};
  struct read {
    read_order order;
    result<std::vector<log_entry>> entries;
  };
  /// The node's budget of memory has changed.
  struct budget_changed {};
  using outcome = std::variant<budget_changed, written, synced, read>;

  std::uint64_t member = 0; // tells a member from its successor in the same actor
  outcome what;
};

} // namespace troupe::raft
