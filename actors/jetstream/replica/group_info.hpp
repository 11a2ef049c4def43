// A Raft group as the API shows and addresses it: its cluster block, and the target of a step-down.
//
// Thread: the member's reactor.
#pragma once

#include <optional>
#include <string>

#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/raft/group_member.hpp"
#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/cluster_info.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe::jetstream {

struct group_view {
  const raft::group_member& member;
  const raft::raft_port& port;
  const cluster_tools& tools;
};

/// Fills `leader` and `replicas`. As in nats-server the list is sorted by name, and has the node
/// that answers only while there is no leader.
void describe_members(const group_view& group, cluster_info& out);

/// Sets `to`, unless any peer will do.
std::optional<api_error> choose_successor(const group_view& group, const stream_placement& wanted,
                                          raft::node_id& to);

} // namespace troupe::jetstream
