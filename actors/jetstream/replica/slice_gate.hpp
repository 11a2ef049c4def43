// Holds the followers' requests for slices until their route and the node's budget for catch-ups
// have room. A slice counts until its follower asks again or has ended its transfer.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"
#include "actors/raft/memory_budget.hpp"

namespace troupe::jetstream {

class slice_gate {
public:
  using nanos = std::chrono::nanoseconds;
  using requests = std::vector<std::pair<raft::node_id, slice_request>>;

  /// `budgets` outlives it, and wakes the owner when there is room.
  explicit slice_gate(const raft::budget_access& budgets) : budgets_(budgets) {}

  void on_request(raft::node_id from, slice_request asked);
  /// The requests to answer now.
  requests take_admitted(nanos now);
  /// The follower takes entries again, so a slice that was admitted has arrived.
  void on_following(raft::node_id follower) {
    if (const auto at = followers_.find(follower); at != followers_.end() && at->second.in_port_at)
      followers_.erase(at);
  }
  void clear() { followers_.clear(); }
  bool empty() const { return followers_.empty(); }

private:
  struct follower_slice {
    slice_request asked;
    raft::ticket_ptr ticket;
    std::optional<nanos> in_port_at; // nothing: it is not admitted yet
  };

  const raft::budget_access& budgets_;
  std::map<raft::node_id, follower_slice> followers_;
};

} // namespace troupe::jetstream
