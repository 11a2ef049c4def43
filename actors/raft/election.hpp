// When a member without a leader campaigns, and whether it has won.
//
// Pure. Each campaign begins with a pre-vote. The votes of the last campaign go on counting during
// the next pre-vote, so that slow disks cannot prevent an election.
#pragma once

#include <chrono>
#include <cstdint>
#include <random>
#include <vector>

#include "actors/raft/member_context.hpp"

namespace troupe::raft {

/// Leaves a stream, which holds publishes for 2 s, time for another election.
inline constexpr core_time wait_for_successors_campaign = std::chrono::milliseconds{700};

class election {
public:
  /// The first pre-vote waits for `preferred`, or without one for the word of a present leader.
  election(member_context& context, node_id preferred, core_time now);

  core_time deadline() const { return voted_at_ == never ? due_ : never; }
  bool has_won() const { return is_quorum(votes_); }
  /// Returns whether more than half of the voters have cast their votes in doubt.
  bool has_majority_in_doubt() const;
  bool awaits(node_id node) const { return awaited_ == node; }
  bool has_asked_holder(node_id node) const {
    return names(pre_votes_, node) || names(votes_, node);
  }

  /// While a leader is alive.
  void rest();
  /// While none is; `gone` was the last. Starts the pre-vote when it is due.
  void advance(node_id gone, core_time now);
  /// The term has changed, or it has a leader.
  void abandon();
  /// Campaigns without a pre-vote.
  void stand(bool is_forced, core_time now);

  /// Call it after the term of a real request has been adopted.
  vote_answer on_request(node_id from, const raft_message& message, bool has_leader, core_time now);
  /// Returns whether this member's vote counts as sound in spite of its doubt, because the
  /// candidate's log has every committed entry that the member may have acked and forgotten.
  bool vouches_for(node_id candidate, const raft_message& request) const;
  void on_answer(node_id from, const raft_message& message, core_time now);
  /// The member has just started, so it has missed the request.
  void on_hello(node_id from);
  /// An obstacle to a campaign has gone.
  void hurry(core_time now);
  /// A leader has told that member to campaign. This one leaves it time to win, while it is up.
  void await_successor(node_id successor, core_time now);
  void abstain(core_time until) { abstains_until_ = until; }

private:
  struct ballot {
    node_id node{};
    bool is_sound = false;
    std::vector<node_id> holders{}; // that it has named, and that are no members
  };
  using ballots = std::vector<ballot>; // empty, or with this member's own

  static bool names(const ballots& granted, node_id holder);
  bool is_quorum(const ballots& granted) const;
  bool may_campaign() const;
  bool campaigns_earlier(node_id other) const;
  core_time stagger(node_id gone) const;
  core_time retry_delay();
  bool awaits_own_vote(core_time now);
  void poll(core_time now);
  void open(ballots& granted, bool is_pre, bool is_forced);
  void ask_learners(bool is_pre);
  bool may_vote_for(node_id candidate, incarnation of) const;

  member_context& context_;
  ballots pre_votes_, votes_;
  core_time due_ = never;
  core_time abstains_until_ = core_time::min();
  core_time voted_at_ = never; // for another member, while that vote is being written
  node_id awaited_{};          // the preferred leader or a successor, until a vote or pre-vote
  unsigned attempts_ = 0;
  bool is_needed_ = false; // it has refused a candidate whose log is older
  std::minstd_rand random_;
};

} // namespace troupe::raft
