// A replica's share in the budget of its node: which entries it takes near the limit, how it gets
// past those that do not fit, and when its leader hands over or refuses messages.
// docs/internals/replicas.md has the rules and their reasons.
//
// To Raft a declined entry is a lost message, so safety depends on nothing here.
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

/// Of one medium, in bytes. A room is below 0 once it is exceeded.
struct node_budget {
  static constexpr std::int64_t endless = INT64_MAX / 4;

  std::int64_t limit = endless, limit_room = endless; // `max_file` or `max_mem`
  std::int64_t headroom = 0, volume_room = endless;   // see `storage::volume_gauge`
  bool is_disk_full = false;                          // a write has found no space

  bool is_exceeded() const { return limit_room < 0 || volume_room < 0; }
};

class room_core {
public:
  using nanos = std::chrono::nanoseconds;

  struct follower_view {
    std::int64_t own_bytes = 0, leader_bytes = 0; // local ones; the leader's as last reported
    raft::log_index last{};                       // of this replica's log
    bool declines = false;                        // an entry
    bool has_failed = false;                      // its files have found no space
    bool copies = false;                          // it needs a transfer
    bool others_suffice = true;                   // the voters that are up and have room
    bool has_lagging_voter = false;               // as the leader says
    bool has_report = true;                       // `leader_bytes` is known
  };

  /// First in each turn.
  void on_turn(const node_budget& budget, raft::leader_progress leader, nanos now);
  nanos next_due() const { return due_; }

  // Following.

  /// `unapplied`: the bytes of earlier entries that the budget does not count yet. `own_bytes`
  /// includes cold messages, as the entry's digest does.
  bool admits(const node_budget& budget, std::int64_t own_bytes, std::int64_t unapplied,
              std::string_view entry) const;
  /// True: begin a transfer, since the leader's stream has become small enough.
  bool follow(const follower_view& in);
  /// It takes neither entries nor slices.
  bool is_blocked() const { return blocked_since_.has_value(); }

  // Leading.

  /// Returns for how long it has to resign, so that its followers drop what they cannot store.
  /// `has_backlog`: publishes wait, and will take any room that removals have freed.
  std::optional<nanos> lead(std::span<const raft::peer_status> peers, bool has_backlog);
  bool is_quorum_full() const { return is_quorum_full_; }
  /// Its node is at the limit, and a successor could take messages.
  bool hands_over() const { return hands_over_; }
  /// Returns whether a publish that finds the node at its limit waits for such a successor. That is
  /// known beforehand, since another stream may reach the limit between two turns.
  bool awaits_successor() const { return awaits_successor_; }

private:
  /// The bytes by which the streams of the node may still grow.
  std::int64_t allowance(const node_budget& budget) const;
  /// Whether so much time has passed; otherwise a turn is due then.
  bool has_lasted(std::optional<nanos> since, nanos span);

  node_budget budget_;
  raft::leader_progress leader_;
  nanos now_{}, due_ = nanos::max();
  std::optional<nanos> stalled_since_, blocked_since_, outdone_since_, relieved_since_;
  std::int64_t ceiling_ = -1;   // a transfer may fill the stream up to here, whatever the budget
  std::int64_t tried_ = -1;     // the leader's bytes that have set the ceiling
  std::int64_t most_bytes_ = 0; // of this replica, since its files began to fail
  nanos failing_until_ = nanos::min();
  bool is_near_limit_ = false, overdraws_ = false, is_quorum_full_ = false, hands_over_ = false;
  bool awaits_successor_ = false;
};

} // namespace troupe::jetstream
