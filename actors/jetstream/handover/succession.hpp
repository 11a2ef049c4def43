// Reasons to give up the lead of a group, and the peer to give it to.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "actors/raft/raft_core.hpp"

namespace troupe::jetstream {

/// The leader serves between attempts that fail.
inline constexpr std::chrono::seconds hand_over_again_after{3};

/// A disk is slow if the others commit entries long before it has them. So it takes no threshold
/// that suits some kinds of disks only, and disks that are all slow move no leader.
class disk_pace {
public:
  using nanos = std::chrono::nanoseconds;

  /// In each turn. `durable`: in this node's log, and at most `committed`.
  void on_turn(raft::log_index committed, raft::log_index durable, nanos now);
  /// In its place while the log is full: the wait for room says nothing about the speed.
  void on_full_turn() { awaited_ = {}; }
  bool is_slow(nanos now) const { return now < slow_until_; }

private:
  raft::log_index awaited_{}, seen_{};
  nanos awaited_since_{}, late_for_{}, slow_until_ = nanos::min();
};

/// Returns the log's text for a leader's own reluctance. The flags tell the causes of `slow_disk`
/// and `hole` apart.
std::string_view reason_for(raft::reluctance own, bool is_cut_off, bool is_unfit_for_update);

/// The fittest voter, if it is less reluctant than `below`. `spread` orders equals on a ring, on
/// which the first behind `after` wins.
std::optional<raft::node_id> fittest_peer(std::span<const raft::peer_status> peers,
                                          raft::reluctance below, std::uint64_t spread,
                                          raft::node_id after = {});

struct voter_rooms {
  int all = 1;                 // with the leader
  int full = 0, with_room = 0; // of the followers; the rest is down or receiving
};
voter_rooms count_rooms(std::span<const raft::peer_status> peers);

/// For a leader whose own node has room: each majority has a voter without room.
bool lacks_room_for_quorum(std::span<const raft::peer_status> peers);

/// For a sound leader: the peers that take entries suffice for a commit, so a stall needs no
/// transfer to end. `committed`: the members as of the last commit.
bool has_following_quorum(std::span<const raft::peer_status> peers,
                          const raft::membership& committed);

} // namespace troupe::jetstream
