// The reports that the groups of streams and the meta group have in common.
//
// Thread: the member's reactor.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/report/election_grace.hpp"
#include "actors/jetstream/report/leader_watch.hpp"
#include "actors/observe/meta_snapshot.hpp"

namespace troupe::jetstream {

/// Steps `watch`, and counts its event on the node's board.
leader_watch::event watch_leader(const group_view& group, leader_watch& watch);
/// Steps `grace`. True if the member is current, or briefly waits for an election among voters
/// that are all up. `is_ready`: its owner has no trouble of its own. Until `is_near` the
/// commit of a new leader, the election counts as under way.
bool counts_as_current(const group_view& group, bool is_ready, election_grace& grace,
                       bool is_near = true);
std::shared_ptr<observe::group_snapshot> snapshot_group(const raft::group_member& member,
                                                        const leader_watch& watch,
                                                        std::optional<api_time> leader_since);
/// For advisories, which list the sender too.
std::vector<replica_info> all_replicas(const group_view& group);

} // namespace troupe::jetstream
