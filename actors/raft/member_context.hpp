// The shared state of `raft_core`'s parts: the member's id, its log, and the effects of the turn.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/raft/member_log.hpp"
#include "actors/raft/memory_budget.hpp"
#include "actors/raft/raft_rules.hpp"
#include "protocol/raft/raft_message.hpp"

namespace troupe::raft {

using core_time = std::chrono::nanoseconds;
inline constexpr core_time never = core_time::max();
inline constexpr core_time group_beat = std::chrono::seconds{1};
/// A busy group's next entries carry the commit index sooner.
inline constexpr core_time min_commit_notice_delay = std::chrono::milliseconds{8};

struct core_setup {
  group_id group{};
  node_id self{};
  incarnation start{};      // random, and new for each core
  bool has_log = true;      // false: it orders no reads, and no writes unless it `keeps_votes`
  bool keeps_votes = false; // without a log; `stored` is then the record of `vote_keeper`
  storage::stored_group stored;
  /// Counts if `stored` has no checkpoint; so does `preferred_leader`.
  storage::checkpoint_record first;
  node_id preferred_leader{};
  /// As the port has it now. For this node: whether it is fit.
  std::function<bool(node_id)> is_up;
  /// Of the route to that node.
  std::function<route_load(node_id)> load = [](node_id) { return route_load::quiet; };
  safety_rules rules;
  group_limits limits;
  budget_access budgets;
  std::uint64_t term_step = 1; // see `raft_core::unique_term_step`
};

struct addressed_message {
  node_id to{};
  raft_message message;
};

/// To be answered by `raft_core::on_read`.
struct read_order {
  node_id reader{}; // a follower, or none for the owner
  log_index from{};
  std::uint64_t most_bytes = 0;
  std::uint64_t cuts = 0; // of the log at the time of the order
};

/// A message is here only once all that it depends on is durable.
struct core_effects {
  std::vector<addressed_message> messages;
  std::vector<storage::log_write> writes; // each is answered by `raft_core::on_written`
  std::vector<read_order> reads;
  node_id late_successor{}; // the hand-over to it has been given up
};

/// Prepares the start of a member without a log, and returns its vote if the record is complete.
/// The recorded members then stand before the first entry: the owner's list may have others, and an
/// entry that ends the doubt uncommitted may be replaced.
inline std::optional<storage::vote_record> recall_vote(core_setup& setup) {
  if (setup.has_log) return std::nullopt;
  const storage::stored_group record = std::exchange(setup.stored, {});
  if (!setup.keeps_votes || !setup.first.is_in_doubt || !record.checkpoint
      || (record.checkpoint->is_in_doubt && setup.rules.doubts_partial_votes))
    return std::nullopt;
  if (setup.rules.recalls_term) setup.stored.vote = record.vote;
  setup.stored.newest_members = std::exchange(setup.first.members, record.checkpoint->members);
  return record.vote;
}

struct member_context {
  explicit member_context(core_setup& setup)
      : group(setup.group), self(setup.self), start(setup.start), has_log(setup.has_log),
        keeps_votes(setup.keeps_votes), term_step(setup.term_step), rules(setup.rules),
        limits(setup.limits), is_up(std::move(setup.is_up)), load(std::move(setup.load)),
        budgets(std::move(setup.budgets)), recalled(recall_vote(setup)),
        log(setup.stored, std::move(setup.first), rules) {}
  member_context(const member_context&) = delete;
  member_context& operator=(const member_context&) = delete;

  template <class Body>
  addressed_message address(node_id to, Body body) const {
    return {to, {log.term(), start, log.is_in_doubt(), std::move(body)}};
  }
  template <class Body>
  void send(node_id to, Body body) {
    effects.messages.push_back(address(to, std::move(body)));
  }
  /// A member that is about to stop syncs, so that its next start is sound.
  bool may_be_lazy() const { return has_log && reluctant <= reluctance::slow_disk; }
  /// Returns whether this beat counts towards a peer's silence. On a congested route the peer's
  /// messages are probably just late, and an election would add to the load.
  bool counts_silence_of(node_id peer) const {
    return beats % beats_per_congested_beat == 0 || load(peer) != route_load::congested;
  }
  /// Calls `visit` for each voter and learner but this one.
  template <class Visit>
  void for_others(const Visit& visit) const {
    for (const auto* nodes : {&log.members().voters, &log.members().learners})
      for (const node_id node : *nodes)
        if (node != self) visit(node);
  }

  const group_id group;
  const node_id self;
  incarnation start;
  const bool has_log, keeps_votes;
  const std::uint64_t term_step;
  const safety_rules rules;
  const group_limits limits;
  const std::function<bool(node_id)> is_up;
  const std::function<route_load(node_id)> load;
  const budget_access budgets;
  /// The last vote before this start, if the member has forgotten nothing but entries. Those have
  /// at most its term.
  std::optional<storage::vote_record> recalled;
  member_log log;
  core_effects effects;
  std::uint64_t beats = 0;
  reluctance reluctant = reluctance::none;
  bool is_short_of_cpu = false;
  core_time commit_notice_delay = min_commit_notice_delay;
  std::function<bool(std::string_view)> admits; // see `group_member::set_admission`
  std::vector<node_id> holders;                 // see `group_member::set_holders`
};

} // namespace troupe::raft
