// Takes this node's copy of a stream out of its group, into a new group of which it is the only
// voter, or both. The stream takes no messages meanwhile.
//
// Thread: the manager's. Waits for the disk and for the stream.
#pragma once

#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/jetstream/meta/meta_catalog.hpp"

namespace troupe::jetstream {

/// As its `meta` has them: none without a group.
std::vector<std::uint64_t> stored_peers_of(const stream_assignment& stream);

/// Leaves the stream closed, also after an error; its entry then says how far it has come.
result<void> regroup_stream(const manager_parts& parts, stream_supervisor& supervisor,
                            stream_entry& local, const stream_assignment& stream);

/// Drops the group from the node's log. With `sole_voter` it begins anew. Durable when it returns.
result<void> reset_group(raft::log_writer& log, raft::group_id group,
                         raft::node_id sole_voter = {});

} // namespace troupe::jetstream
