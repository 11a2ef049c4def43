// The direct gets of a replica that does not lead: subscribes to them while the replica may answer,
// and carries the `read_gate`.
//
// Part of `stream_replica`.
#pragma once

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/replica/read_gate.hpp"
#include "actors/jetstream/stream/stream_role.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

class follower_gets {
public:
  struct standing {
    commit_log* files = nullptr; // nullptr: they are missing, damaged or being replaced
    bool is_relaying = false;    // a handover is under way
    bool is_reluctant = false;
  };

  follower_gets(const role_parts& stream, raft::group_member& member, const raft::raft_port& port)
      : s_(stream), member_(member), port_(port) {}

  /// Answers the gets that are due. Call it in each turn while the replica does not serve.
  void advance(const standing& now_is);
  void on_note(const commit_note& note) { reads_.on_note(note); }
  /// The replica has led until now, so its files are current.
  void on_end_of_lead() { has_been_current_ = true; }
  /// Passes the gets on to other replicas, until this one has been current again.
  void withdraw();

private:
  bool leaves_them_to_others(const standing& now_is, nanos now) const;

  role_parts s_;
  raft::group_member& member_;
  const raft::raft_port& port_;
  read_gate reads_;
  bool has_been_current_ = false;
};

} // namespace troupe::jetstream
