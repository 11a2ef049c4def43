// A replica's part in the changes of its stream's servers: carries `wish_core` while it leads,
// shows the progress in infos, and posts its position while the group lacks a quorum.
//
// A leader follows a wish only once its group has committed that version of the stream's entry, and
// no later one. So a leader whose catalog lags never returns to an earlier wish.
//
// Part of `stream_replica`.
#pragma once

#include <memory>
#include <optional>

#include "actors/jetstream/repair/replica_repair.hpp"
#include "actors/jetstream/replica/wish_core.hpp"
#include "actors/jetstream/stream/peer_wish.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

class wish_follower {
public:
  wish_follower(stream_setup& stream, raft::group_member& member, const raft::raft_port& port,
                replica_repair& repair);

  /// In each turn. `version`: of the committed configuration while this replica serves, else 0.
  /// True: it is to step down for one of the wanted peers.
  bool advance(std::uint64_t version);

private:
  wish_step next_step(const peer_wish& wish);
  desired_status status_of(const std::optional<wish_step>& step) const;
  void show(const peer_wish& wish, const std::optional<wish_step>& step);
  void post_standing();

  stream_setup& stream_;
  raft::group_member& member_;
  const raft::raft_port& port_;
  replica_repair& repair_;
  std::weak_ptr<const peer_wish> reported_;
  stranded_board::standing posted_;
  std::uint64_t holders_version_ = 0;
};

} // namespace troupe::jetstream
