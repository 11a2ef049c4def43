// The steps of a stream's entry in the catalog while its servers change. Pure.
//
//   settled --wish--> changing --the group's report--> settled, with nodes that are leaving
//
// The peers only grow while a change is under way, so they include every voter of the group.
#pragma once

#include <vector>

#include "actors/jetstream/meta/meta_catalog.hpp"

namespace troupe::jetstream {

/// Call it before the configuration changes. It replaces an earlier wish, and keeps its origin. A
/// stream without a group gets `new_group`.
void wish_peers(stream_assignment& stream, std::vector<raft::node_id> wanted, change_kind kind,
                std::int64_t now, std::uint64_t new_group);
/// The group has exactly the wanted voters.
void settle_peers(stream_assignment& stream);
/// The node has deleted its replica, and may get a new one.
void confirm_leaving(stream_assignment& stream, raft::node_id node);
/// Orders all other peers to delete their replicas, and wants only `survivor`. The stream has to be
/// changing.
void keep_pair(stream_assignment& stream, raft::node_id survivor, raft::node_id absent);
/// The stream goes on from this node's replica alone. No other one is deleted.
void rescue_on(stream_assignment& stream, raft::node_id survivor);

} // namespace troupe::jetstream
