#include "actors/jetstream/replica/member_setup.hpp"

#include <algorithm>
#include <utility>

#include "actors/raft/raft_network.hpp"

namespace troupe::jetstream {

raft::member_setup member_setup_of(stream_setup& stream, raft::raft_port& port) {
  group_setup& group = *stream.group;
  raft::member_setup out;
  out.group = group.id;
  out.lane = raft::lane_of(stream.account->name(), stream.config.name);
  out.label = label_of(stream);
  out.owner = owner_of(stream);
  out.port = &port;
  if (stream.store.kind == storage::medium::disk) out.log = stream.tools->cluster->log.get();
  else out.vote_log = stream.tools->cluster->log.get();
  out.stored = std::move(group.stored);
  out.lineage = stream.tools->cluster->lineage.get();
  out.first_members.voters = group.peers;
  std::ranges::sort(out.first_members.voters);
  out.is_sound = group.is_sound;
  out.preferred_leader = group.peers.at(0);
  return out;
}

} // namespace troupe::jetstream
