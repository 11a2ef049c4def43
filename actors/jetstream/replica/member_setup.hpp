// Describes a replica to its Raft group.
#pragma once

#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

/// Returns the setup of the stream's member, which takes over what the node's log has stored.
raft::member_setup member_setup_of(stream_setup& stream, raft::raft_port& port);

} // namespace troupe::jetstream
