// The safety rules and the bounds of a Raft group. A server runs with the defaults.
#pragma once

#include <cstdint>

#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

/// Tests switch a rule off to show that their checkers notice.
struct safety_rules {
  bool votes_once = true;   // in a term
  bool votes_by_log = true; // never for a candidate with an older log
  bool syncs_before_vote = true;
  bool syncs_before_ack = true;
  bool cuts_pending_writes = true;      // a finished write says nothing of entries replaced since
  bool checks_previous_term = true;     // of an append
  bool commits_own_term = true;         // figure 8 of the Raft paper
  bool confirms_rounds = true;          // by a quorum
  bool changes_singly = true;           // the previous change of members is committed
  bool changes_when_established = true; // and so is an entry of the leader's term
  bool doubts_votes = true;
  bool doubts_acks = true;
  bool doubt_needs_entry = true; // a beat does not end it
  bool votes_name_incarnation = true;
  bool forgets_progress = true;   // of a follower with another incarnation
  bool doubts_own_members = true; // a member in doubt goes by those that a leader told it
  bool asks_learners = true;      // where "all voters" make the quorum
  bool asks_holders = true;       // there too: the nodes that a member in doubt names
  bool doubts_lazy_log = true;    // at a start
  bool install_keeps_entries = true;
  bool demotes_pair_by_ack = true;
  bool prefers_sound_log = true; // to one of equal length in doubt
  bool replaces_stand_in = true; // by a transfer from any other leader
  // Of a member without a log that keeps its votes.
  bool recalls_term = true;         // so it follows no older leader
  bool records_leader = true;       // as its vote, before the first ack
  bool vouches_by_term = true;      // only for a log that has all that it may have acked
  bool doubts_partial_votes = true; // a record that may lack a vote counts as none
};

/// In bytes. An entry counts with `entry_overhead` more than its body has.
struct group_limits {
  static constexpr std::uint64_t entry_overhead = 64;

  std::uint64_t message = 1 << 20; // the entries of one append or read, or one entry
  std::uint64_t unacked = 8 << 20; // sent beyond a follower's ack, or one entry
  std::uint64_t kept = 16 << 20;   // applied entries in memory, for followers
  std::uint64_t kept_without_log = 64 << 20;
  std::uint64_t unapplied = 64 << 20; // beyond it a follower stops acking
  /// With the head of its append it is one message of the port.
  std::uint64_t entry = most_message_bytes - most_piece_bytes;
};

/// A leader sends to each follower at least once a beat. A large append gets one more beat of
/// patience for each so many bytes.
inline constexpr std::uint64_t bytes_per_beat = 4 << 20;

/// The recent traffic between two nodes, in both directions.
enum class route_load : std::uint8_t {
  quiet,
  busy,      // an answer may be late
  congested, // messages have waited in a port of either node for a whole tick
};

/// On a congested route, only one in so many beats without a message counts as silence. The
/// election still has to come before held publishes give up.
inline constexpr std::uint64_t beats_per_congested_beat = 3;

/// A leader holds no larger batch back.
inline constexpr std::uint64_t most_gathered_bytes = 256 << 10;

/// An idle group rests: its leader asks for so many beats of patience, as for a large append, and
/// repeats that after `beats_of_rest` at most.
inline constexpr std::uint64_t patience_in_rest = 57, beats_of_rest = 20;

} // namespace troupe::raft
