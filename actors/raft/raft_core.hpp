// One member of a Raft group: messages, finished writes and the time go in, and `flush` returns
// what to send, write and read. docs/internals/raft.md has the rules; `group_member.hpp`
// describes the calls of the same name.
//
// Pure. It follows a leader (`follower_role`), leads (`leader_role`), or has neither; `election`
// runs while no leader is alive.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/raft/election.hpp"
#include "actors/raft/entry_cursor.hpp"
#include "actors/raft/follower_role.hpp"
#include "actors/raft/leader_role.hpp"
#include "actors/raft/member_context.hpp"
#include "actors/raft/vote_keeper.hpp"

namespace troupe::raft {

struct peer_status {
  node_id node{};
  bool is_voter = false;
  bool is_current = false;                 // up, sound, not receiving, and near the leader's commit
  std::uint64_t lag = 0;                   // entries; known to the leader only
  bool may_lead = false;                   // `hand_over` takes it; known to the leader only
  bool is_following = false;               // it is sound and acks; likewise
  reluctance reluctant = reluctance::none; // likewise
};

class raft_core {
public:
  raft_core(core_setup setup, core_time now);

  // Events.

  /// Of a message that the codec accepts. False: no member sends it, and it has changed nothing.
  bool on_message(node_id from, raft_message message, core_time now);
  /// A part of a message has come. True: `flush` has work.
  bool on_piece(node_id from) { return follower_ && leader() == from && follower_->on_piece(); }
  /// The oldest write is durable.
  void on_written() {
    if (context_.has_log) context_.log.on_written();
    else votes_.on_written(context_.log);
  }
  void on_synced() { context_.log.on_synced(); }
  /// Without entries if the read has failed. False: the log has lost what the member needs.
  bool on_read(const read_order& order, std::vector<log_entry> entries);
  /// The port has dropped a message of the last `flush`.
  void on_unsent(const addressed_message& unsent, core_time now);
  /// The process of the leader has ended.
  void on_leader_restart();
  /// The node of a member has restarted or come up, so a follower may not know that it rests.
  void on_members_nodes() {
    if (leader_) leader_->beat_now();
  }
  /// Call it after events and calls, when `is_up` has changed, and at the `deadline`.
  core_effects flush(core_time now);
  /// Valid after `flush`.
  core_time deadline() const;
  /// Ends its part for good, and returns its last messages.
  std::vector<addressed_message> stop();

  // State.

  node_id self() const { return context_.self; }
  const member_log& log() const { return context_.log; }
  const budget_access& budgets() const { return context_.budgets; }
  bool is_leader() const { return leader_ != nullptr; }
  node_id leader() const;
  bool is_current() const;
  /// Returns whether a voter may lack an entry that was committed a beat ago. Needs a log.
  bool has_lagging_voter() const;
  std::vector<peer_status> peers() const;

  // Applying.

  log_position applied() const { return applied_; }
  const log_entry* next_command();
  void note_committed(log_position at) {
    if (log().tail().holds(at)) context_.log.commit_through(at.index);
  }
  void pop_command();
  void rewind();
  void checkpoint(log_position durable, std::string state, bool forgets);
  void promise_checkpoint() { context_.log.promise_checkpoint(); }
  /// Whether `flush` has a read to order or an ack to release.
  bool waits_for_flush() const { return !context_.effects.reads.empty() || is_behind_; }

  // Leading.

  bool is_established() const { return leader_ && applied_.index >= leader_->first_index(); }
  bool may_serve() const;
  bool take_win_in_doubt() { return std::exchange(has_won_in_doubt_, false); }
  log_position propose(std::string body);
  log_position propose_applied(std::string body, std::uint64_t publishes = 0);
  std::uint64_t begin_round();
  std::uint64_t confirmed_round() const { return confirmed_round_; }
  /// False: nothing has changed.
  bool want_voters(std::vector<node_id> voters, std::vector<node_id> observers = {});
  void seize(core_time now);
  bool hand_over(node_id to, core_time now) { return leader_ && leader_->hand_over(to, now); }

  void set_reluctance(reluctance now) { context_.reluctant = now; }
  void want_lazy(bool is_wanted) { wants_lazy_ = is_wanted; }
  /// A leader then sends fewer and larger appends.
  void set_short_of_cpu(bool is_short) { context_.is_short_of_cpu = is_short; }
  void delay_commit_notices(core_time by) {
    context_.commit_notice_delay = min_commit_notice_delay + by;
  }
  /// The next append to that follower is not deferred.
  void hurry(node_id to);
  void set_admission(std::function<bool(std::string_view)> admits) {
    context_.admits = std::move(admits);
  }
  bool declines_entry() const { return follower_ && follower_->declines_entry(); }
  leader_progress progress_of_leader() const;
  void abstain(core_time until);
  void set_holders(std::vector<node_id> nodes) { context_.holders = std::move(nodes); }
  bool ignores(node_id node) const;

  // Old copies of a store.

  /// It may have forgotten votes or entries. An incarnation never returns to doubt, hence `next`.
  void begin_doubt(incarnation next);
  /// Returns whether it is in doubt, and relies on nothing from before its start.
  bool doubts_everything() const { return log().is_in_doubt() && !context_.recalled; }
  /// The message is the append of a leader that lacks an entry which is committed here.
  bool is_contradicted_by(node_id from, const raft_message& message) const;
  /// A server's `term_step`: the millions of a term count, and the rest is random. A voter that has
  /// forgotten its vote could otherwise give two leaders one term, and their entries would match.
  static constexpr std::uint64_t unique_term_step = 1'000'000;

  // Transfers and notes.

  bool needs_transfer() const;
  void begin_receiving();
  bool is_receiving() const;
  bool install(log_position at, membership members, std::string state, core_time now);
  void stand_in(log_position at, std::string state, core_time now);
  bool takes_notes_from(node_id node) const;
  addressed_message note(node_id to, std::string_view body) const {
    return context_.address(to, owner_note{body});
  }

private:
  struct held_message {
    std::uint64_t promises = 0; // it leaves when the log has kept so many
    addressed_message what;
  };

  bool has_leader() const { return leader_ || (follower_ && follower_->is_leader_alive()); }
  bool is_from_leader(node_id from, const raft_message& message) const;
  bool on_append(node_id from, raft_message& message, core_time now);
  bool on_append_answer(node_id from, const raft_message& message, core_time now);
  void on_vote_request(node_id from, const raft_message& message, core_time now);
  void on_vote_answer(node_id from, const raft_message& message, core_time now);
  void on_hello(node_id from, const raft_message& message, core_time now);
  void send_resignation();
  void resign_if_due(core_time now);
  void adopt_term(term_number term);
  void resign();
  template <class Body>
  void send_when_durable(node_id to, Body body, bool counts_as_sound = false);

  core_time beat_due() const;
  void beat(core_time now);
  void choose_role(core_time now);
  void choose_syncs(core_time now);
  void take_writes();
  void pass_own_entries();
  void release_entries();
  void release_messages();
  bool may_apply() const;

  member_context context_;
  budget_share kept_{context_.budgets.memory};
  election election_;
  vote_keeper votes_;
  std::optional<follower_role> follower_;
  std::unique_ptr<leader_role> leader_;
  std::vector<held_message> held_;
  log_position applied_;
  entry_cursor commands_;
  core_time next_beat_;
  std::uint64_t round_ = 0, confirmed_round_ = 0;
  std::uint64_t receiving_promise_ = 0;
  log_index newest_seen_{}; // by `choose_syncs`
  core_time idle_at_{};     // a lazy group syncs then, unless another entry comes
  bool has_caught_up_ = false, is_behind_ = false, is_stopped_ = false, wants_lazy_ = false;
  bool has_won_in_doubt_ = false;
  term_number unresigned_{};    // it has led in that term, and not told of the end
  core_time resign_at_ = never; // when it tells, unless a leader is known by then
};

} // namespace troupe::raft
