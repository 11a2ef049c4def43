// Carries `survivor_core` at the meta leader: while streams wait for a peer that the catalog has
// given up, it asks their other servers for their replicas, and orders the rescues that are safe.
//
// Part of the meta actor, whose surveys call it several times a second.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "actors/jetstream/members/survivor_core.hpp"
#include "actors/jetstream/meta/meta_replica.hpp"

namespace troupe::jetstream {

class survivor_watch {
public:
  survivor_watch(const meta_context& context, std::optional<meta_replica>& meta, call_port& calls)
      : context_(context), meta_(meta), calls_(calls) {}

  void advance();

private:
  /// Returns the nodes that are down and removed, or have been down for longer than a restart
  /// takes.
  std::vector<raft::node_id> absent_nodes();
  void look();
  void decide();

  const meta_context& context_;
  std::optional<meta_replica>& meta_;
  call_port& calls_;
  std::map<raft::node_id, nanos> down_since_;
  std::vector<assignment_ptr> streams_; // as of the start of the latest look
  standings earlier_, latest_;
  std::size_t open_calls_ = 0;
  unsigned idle_rounds_ = 0; // since `streams_` has changed
  nanos next_round_{};
};

} // namespace troupe::jetstream
