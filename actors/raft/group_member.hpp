// One replica's part in its Raft group: carries out what `raft_core` decides, through the port and
// the node's log. It knows no streams: its owner proposes and applies bodies.
//
// A member of its owner's actor, on the reactor of the group's lane. It never calls the owner but
// through `wake`; the owner then calls `advance` and looks at what has changed.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/raft/dispute_core.hpp"
#include "actors/raft/log_result.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/raft/raft_core.hpp"
#include "actors/raft/raft_port.hpp"

namespace troupe::raft {

class store_lineage;

struct member_setup {
  group_id group{};
  lane_number lane{};
  std::string label; // for the server's log
  job_owner owner;   // of its reads
  raft_port* port = nullptr;
  log_writer* log = nullptr;      // nullptr: entries are kept in memory only, up to a bound
  log_writer* vote_log = nullptr; // without `log`: keeps only the vote, and needs `lineage`
  storage::stored_group stored;
  store_lineage* lineage = nullptr; // may be null
  // These two count only if the log has no checkpoint of the group.
  membership first_members; // empty: it waits for a leader to tell it
  bool is_sound = false;    // it has never been a member before
  /// In a new group this voter campaigns at once, and again quickly while the others start.
  node_id preferred_leader{};
};

struct member_calls {
  /// There is work for `advance`. Called on the member's reactor.
  std::function<void()> wake;
  /// Any thread: sends the result to the owner, which passes it to `take`.
  std::function<void(log_result)> send;
};

/// Sent beside the log: may be lost or repeated.
struct group_note {
  node_id from{};
  std::string body;
};

class group_member final : private port_receiver {
public:
  /// On the port's reactor. Attaches to the port.
  group_member(member_setup setup, member_calls calls);
  /// Detaches. A leader tells its followers that it resigns. Only `advance` writes: call it first.
  ~group_member();
  group_member(const group_member&) = delete;
  group_member& operator=(const group_member&) = delete;

  /// Outside of matches, at the end of the owner's turn: sends and writes all that the turn has
  /// brought, so that one message and one write serve many entries. Has its own timer.
  void advance();
  /// Takes the result of a job of the log, unless it is for an earlier member.
  void take(log_result& done);

  // State.

  node_id self() const { return core_.self(); }
  bool is_leader() const { return core_.is_leader(); }
  /// None while it knows of no leader that is up.
  node_id leader() const { return core_.leader(); }
  term_number term() const { return core_.log().term(); }
  /// Of the last entry before the present term; the present one if the log has forgotten that.
  term_number previous_term() const {
    return core_.log().tail().last_within({last().index, term_number{value(term()) - 1}}).term;
  }
  bool has_log() const { return log_ != nullptr; }
  const budget_access& budgets() const { return core_.budgets(); }
  node_id voted_for() const { return core_.log().vote().candidate; }
  log_index first_index() const { return core_.log().tail().before().index + 1; }
  log_position last() const { return core_.log().last(); }
  log_index committed() const { return core_.log().committed(); }
  log_position last_committed() const { return core_.log().tail().position(committed()); }
  /// Committed, and in this node's log.
  log_index writable() const { return core_.log().writable(); }
  /// And synced there: so far the owner may write its files. Only lazy groups differ.
  log_index storable() const { return core_.log().storable(); }
  /// Committed, and no power cut takes it from all logs.
  log_index lasting() const { return core_.log().lasting(); }
  const membership& members() const { return core_.log().members(); }
  /// Returns whether the member is sound, has no learners, and knows that its voters are committed.
  bool has_settled_members() const {
    return !is_in_doubt() && members().learners.empty()
           && core_.log().history().has_same_voters_since(committed());
  }
  bool is_in_doubt() const { return core_.log().is_in_doubt(); }
  /// The entry that ended the last doubt.
  log_index sound_since() const { return core_.log().checkpoint().sound_since; }
  /// Sound, not receiving, with a leader, and since its start it has applied a commit index that
  /// it heard from a leader.
  bool is_current() const { return core_.is_current(); }
  /// Returns whether a voter may lack an entry that was committed a beat ago. Needs a log.
  bool has_lagging_voter() const { return core_.has_lagging_voter(); }
  /// The other members.
  std::vector<peer_status> peers() const { return core_.peers(); }
  /// The log has failed, so the member takes no part any more; empty otherwise.
  const std::string& failure() const { return failure_; }
  /// It has committed another history than its leader, and fails. Its next start is an empty one.
  void on_fork(const std::string& evidence);

  // Applying.

  /// The owner's state has all entries up to here. A start sets it to the checkpoint.
  log_position applied() const { return core_.applied(); }
  /// The next command up to `writable`, or nullptr; the member passes over its own entries. Bodies
  /// that are not in memory are read from the log, and `wake` follows. Valid until the next call.
  /// An empty command has no body.
  const log_entry* next_command();
  /// This entry is committed: the owner's files have it, or a leader says so.
  void note_committed(log_position at) { core_.note_committed(at); }
  /// The owner has applied that command.
  void pop_command();
  /// The owner has lost its state behind the last checkpoint: commands follow from there again.
  /// A member without a log goes back to `durable`, which it has kept the entries for.
  void rewind();
  /// Returns the commands behind the checkpoint, committed or not, if only memory has them.
  std::vector<log_entry> unlogged_commands() const;
  /// The owner's files are durable up to `durable`, which is at most `writable`. Each start and
  /// each `rewind` goes on from there, with `state` as `checkpoint_state`. `forgets`: see
  /// log_write.
  void checkpoint(log_position durable, std::string state, bool forgets = false);
  /// `has_kept_promises` is false from now until the last checkpoint is durable.
  void promise_checkpoint() { core_.promise_checkpoint(); }
  bool has_kept_promises() const { return core_.log().has_kept_promises(); }
  const storage::checkpoint_record& last_checkpoint() const { return core_.log().checkpoint(); }
  const std::string& checkpoint_state() const { return core_.log().checkpoint().state; }

  // Leading.

  /// As `may_serve`, but it stays true while proposals wait and during a hand-over.
  bool is_established() const { return core_.is_established(); }
  /// It leads, an entry of its term is committed, and the owner has applied all commands.
  bool may_serve() const { return core_.may_serve(); }
  /// Returns true once after it was elected by a majority in doubt, which may have lost commits.
  bool take_win_in_doubt() { return core_.take_win_in_doubt(); }
  /// Appends a command that the owner has already carried out, so it counts as applied. Only while
  /// `may_serve`. If the member then ceases to lead before it is committed, the owner must rewind.
  /// Like `propose` it throws `std::length_error` beyond `group_limits::entry`. So many
  /// `publishes` are answered at its commit.
  log_position propose_applied(std::string body, std::uint64_t publishes = 0);
  /// Appends a command that `next_command` will bring once it is committed. Only while it leads.
  log_position propose(std::string body);
  /// Starts a round of acks, without a write, and returns its number. Once `confirmed_round`
  /// reaches it, this member was still the leader after the call. Only while it leads.
  std::uint64_t begin_round();
  std::uint64_t confirmed_round() const { return core_.confirmed_round(); }
  /// The leader moves the group to these voters, one change at a time; a new one is a learner until
  /// it has caught up. The wish ends with its lead, and a follower ignores it. A leader that is not
  /// wanted hands over, and its successor has to remove it. More than `most_members` are ignored.
  /// `observers` stay learners.
  void want_voters(std::vector<node_id> voters, std::vector<node_id> observers = {});
  /// Hands the lead to `to`, or if that is none to the most current voter, once that is sound and
  /// has the whole log; `may_serve` is false meanwhile. Goes on leading if that fails for 1 s.
  /// False: there is no such voter with `may_lead`.
  bool hand_over(node_id to);
  /// Before `advance`. It campaigns later than the others, and tells its leader.
  void set_reluctance(reluctance now) { core_.set_reluctance(now); }
  /// Lets a new commit index wait this much longer for an append or a beat that carries it.
  void delay_commit_notices(core_time by) { core_.delay_commit_notices(by); }
  /// Before `advance`. While it leads and all members follow, commands count once they are written.
  void want_lazy(bool is_wanted) { core_.want_lazy(is_wanted); }

  /// The nodes that may have a replica; empty: any. While it is in doubt it ignores all others, and
  /// its vote counts only beside theirs. A replica that goes by former members could otherwise win
  /// "all voters" among nodes that have left and joined again, empty.
  void set_holders(std::vector<node_id> nodes) { core_.set_holders(std::move(nodes)); }
  /// An operator's rescue: it becomes the only voter. Entries that its log lacks are lost.
  void seize();

  /// Shows each write to `add_drafts` before the log gets it; may be empty.
  void set_drafting(std::function<void(storage::log_write&)> add_drafts) {
    add_drafts_ = std::move(add_drafts);
  }

  // Room.

  /// A follower asks before it appends a command. Once that is declined it takes no further entry,
  /// and asks again in each `advance`. It goes on answering, so its leader stays.
  void set_admission(std::function<bool(std::string_view body)> admits) {
    core_.set_admission(std::move(admits));
  }
  bool declines_entry() const { return core_.declines_entry(); }
  /// Its own, or as of the last append; empty without a leader.
  leader_progress progress_of_leader() const { return core_.progress_of_leader(); }
  std::uint64_t unapplied_bytes() const {
    return core_.log().tail().weight(applied().index, last().index);
  }
  std::uint64_t unwritable_bytes() const {
    return core_.log().tail().weight(writable(), last().index);
  }
  std::uint64_t unlogged_bytes() const {
    return core_.log().tail().weight(core_.log().durable(), last().index);
  }
  /// Before `advance`: resigns, and does not campaign for so long.
  void abstain(core_time span) { core_.abstain(now() + span); }
  /// The whole group is deleted. Sends no resignation and no vote any more, or members that have
  /// not heard of the deletion yet would elect a leader.
  void disband() { is_disbanded_ = true; }

  // Transfers: the owners of leader and follower exchange the state by notes.

  /// The leader's log does not reach back to this member's, or an earlier transfer has not ended.
  bool needs_transfer() const { return core_.needs_transfer(); }
  /// Call it before a transfer changes the owner's files, and wait until `is_receiving`. From then
  /// on, also after a restart, it brings no commands and does not campaign until `install`.
  void begin_receiving();
  bool is_receiving() const { return core_.is_receiving(); }
  /// For the head of a transfer: the members as of an entry from the checkpoint on.
  membership members_at(log_index index) const { return core_.log().history().at(index); }
  /// The owner's files durably have the state as of the committed entry `at`. Later entries that
  /// continue it stay in the log. False: `at` is before the checkpoint, so it needs a newer state;
  /// or no leader can have such a state.
  bool install(log_position at, membership members, std::string state);
  /// At the start: the owner's files reach beyond a damaged log, to `at`, but may lack a part of
  /// the entries before it. They count only if this member wins an election: it begins to receive
  /// as soon as it hears of another leader.
  void stand_in(log_position at, std::string state);
  bool stands_in() const { return core_.log().checkpoint().stands_in; }

  // Notes. Those of a node that is no member are dropped, and so are all beyond a bound.

  /// Outside of matches. It leaves at once; false: the port has dropped it.
  bool send_note(node_id to, std::string_view body);
  /// At which its state machine writes notes, commands and checkpoints.
  level_number level() const { return port_.level(); }
  std::vector<group_note> take_notes();

private:
  bool on_message(node_id from, std::string_view body) override;
  void on_peers() override;
  void check_lineage();
  void on_contradiction(node_id from, bool is_established);
  void on_piece(node_id from) override {
    if (core_.on_piece(from)) wake_();
  }
  void on_admitted() override { wake_(); }
  void keep_note(node_id from, std::string_view body);
  bool send(const addressed_message& what);
  void write(storage::log_write what);
  void read(const read_order& order);
  void fail(const std::string& reason);
  /// For an owner that does not call `advance` after this call.
  void wake_soon();
  core_time now() const { return port_.home().now(); }

  /// Lets the log's threads send results, also after the member has ended.
  struct return_path;

  const group_id group_;
  const lane_number lane_;
  const std::string label_;
  raft_port& port_;
  log_writer* const log_;
  log_writer* const vote_log_;
  store_lineage* const lineage_;
  const std::function<void()> wake_;
  const std::shared_ptr<return_path> return_path_;
  std::function<void(storage::log_write&)> add_drafts_;
  raft_core core_;
  timer timer_;
  node_id known_leader_{}, last_leader_{}; // the second stays while there is no leader
  incarnation leader_process_{};           // of `last_leader_`
  std::uint64_t processes_up_ = 0;         // the sum of their incarnations
  std::vector<group_note> notes_;
  std::size_t note_bytes_ = 0;
  std::string failure_;
  dispute_core disputes_;
  bool is_settled_ = false;        // see `lineage_core::settle`
  bool has_reported_note_ = false; // that was too large
  bool is_disbanded_ = false;
};

} // namespace troupe::raft
