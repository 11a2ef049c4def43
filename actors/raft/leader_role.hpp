// A member's lead of one term: commits, read rounds, changes of members and the hand-over.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/raft/follower_progress.hpp"
#include "actors/raft/member_context.hpp"
#include "storage/batch_core.hpp"

namespace troupe::raft {

class leader_role {
public:
  /// Appends the term's first entry. Rounds go on from `round`.
  leader_role(member_context& context, std::uint64_t round);

  log_index first_index() const { return first_index_; }
  log_index last_command() const { return last_command_; }
  bool is_handing_over() const { return successor_ != node_id{}; }
  /// The member that it has told to campaign, if any, until a further entry makes that hopeless.
  node_id called() const { return called_at_ == context_.log.last().index ? called_ : node_id{}; }
  /// Returns whether the active voters are a quorum. Where members keep their votes, a follower may
  /// end its doubt without a commit, so it counts until it has caught up.
  bool has_quorum() const {
    return is_active_quorum(context_.log.members().voters, context_.keeps_votes);
  }
  std::uint64_t confirmed_round() const;
  /// All followers that are up have acked it.
  log_index held_by_all() const;
  /// Returns whether a voter takes a transfer, or has not acked an entry that was committed a beat
  /// ago.
  bool has_lagging_voter() const;
  /// It follows, and has what was committed a beat ago.
  bool is_current(const follower_progress& follower) const;
  const follower_progress* find(node_id node) const;
  follower_progress* find(node_id node);
  core_time deadline() const;
  /// Nothing is under way, and no follower that is up expects a beat.
  bool is_resting() const;
  bool do_all_follow() const;

  /// `publishes`: so many answers wait for the entry.
  log_position propose(std::string body, std::uint64_t publishes);
  void set_round(std::uint64_t round) { round_ = round; }
  bool want_voters(std::vector<node_id> voters, std::vector<node_id> observers);
  bool hand_over(node_id to, core_time now);

  /// False: the follower claims what this leader has never sent.
  bool on_answer(follower_progress& follower, const raft_message& message, core_time now);
  void on_beat();
  void beat_now();
  void hurry(node_id node);
  /// Commits, and appends the leader's own entries.
  void decide(core_time now);
  /// False: it gathers entries for the next batch, and their write waits too.
  bool send(core_time now);

private:
  bool is_established() const { return context_.log.committed() >= first_index_; }
  bool is_idle() const;
  bool may_delay() const;
  bool saves_work() const { return context_.is_short_of_cpu && may_delay(); }
  void begin_batch(core_time now);
  /// Notes that the newest batch is written, or committed.
  void follow_batch(core_time now);
  /// Returns until when new entries wait for more; not after `now` if they leave at once.
  core_time gathers_until(core_time now);
  bool is_spare(const follower_progress& follower) const;
  bool has_wanted_members() const;
  template <class Standing>
  std::uint64_t reached(const Standing& of) const;
  bool is_active_quorum(const std::vector<node_id>& voters, bool counts_catching_up) const;
  log_position append(entry_kind kind, std::string body);
  void append_members(const membership& members);
  void track_members();
  void commit();
  void answer_doubts();
  void change_members(core_time now);
  bool promote_learner(membership& members) const;
  bool demote_voter(membership& members) const;
  membership with_wanted_learners() const;
  bool is_wanted(node_id node) const { return std::ranges::binary_search(wanted_, node); }

  member_context& context_;
  std::vector<follower_progress> followers_;
  log_index first_index_, last_command_{};
  log_index commit_at_beat_, commit_a_beat_ago_;
  std::uint64_t round_;
  storage::batch_core batches_;
  log_index batch_end_{}; // of the newest batch
  core_time batch_sent_at_{};
  log_index timed_end_{}; // of the batch whose write is being timed, if any
  core_time timed_since_{};
  core_time gathering_until_ = never; // while entries wait
  bool is_in_flight_ = false;         // the newest batch
  bool is_hurried_ = false;           // the next one
  std::vector<node_id> wanted_;       // sorted; empty: no wish
  std::vector<node_id> observers_;    // sorted; learners for good
  node_id successor_{}, called_{};
  log_index called_at_{};
  core_time hand_over_ends_{}, next_timeout_now_{};
};

} // namespace troupe::raft
