// Takes this node's copy of a stream out of its group, into a new group of which it is the only
// voter, or both. The stream takes no messages meanwhile.
//
// A disk job of the manager, while the stream is suspended or has no actor.
#pragma once

#include "actors/jetstream/manager/manager_parts.hpp"

namespace troupe::jetstream {

/// Gives `meta` the group and the peers of `wanted`. After an error it says how far it has come.
result<void> regroup_stream(const manager_parts& parts, storage::stream_meta& meta,
                            const storage::stream_meta& wanted, stream_succession& carried);

/// Drops the group from the node's log. With `sole_voter` it begins anew. Durable when it returns.
result<void> reset_group(raft::log_writer& log, raft::group_id group,
                         raft::node_id sole_voter = {});

} // namespace troupe::jetstream
