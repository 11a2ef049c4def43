// Tells `room_core` the node's budget and the group's state, and carries its decisions to the
// member.
//
// Part of `stream_replica`.
#pragma once

#include "actors/jetstream/replica/room_core.hpp"
#include "actors/jetstream/report/stream_figures.hpp"
#include "actors/jetstream/space/space_meter.hpp"
#include "actors/jetstream/stream/stream_role.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

class replica_room {
public:
  replica_room(const role_parts& stream, raft::group_member& member, const raft::raft_port& port);
  ~replica_room();
  replica_room(const replica_room&) = delete;
  replica_room& operator=(const replica_room&) = delete;

  /// `has_failed`: the files are closed, since a write has found no space.
  void begin_turn(bool is_log_full, bool has_failed);
  /// Tells the volume how much the member's entries are still going to take.
  void count_owed();

  const room_core& decided() const { return core_; }
  bool is_at_limit() const { return core_.is_blocked() || budget().is_exceeded(); }
  bool is_disk_full() const;

private:
  node_budget budget() const;
  std::int64_t own_bytes() const;
  stream_figures reported() const;
  bool others_suffice() const;
  void follow(bool has_failed);
  void lead();
  bool is_on_disk() const { return s_.setup.store.kind == storage::medium::disk; }

  role_parts s_;
  raft::group_member& member_;
  const raft::raft_port& port_;
  room_core core_;
  std::optional<space_meter::part> owed_;
  nanos warn_at_ = nanos::min();
  bool is_log_full_ = false;
};

} // namespace troupe::jetstream
