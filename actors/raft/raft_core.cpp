#include "actors/raft/raft_core.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

#include "protocol/invariant.hpp"

namespace troupe::raft {
namespace {

/// More than a century of elections, one each second.
constexpr std::uint64_t longest_term_leap = std::uint64_t{1} << 52;
constexpr std::size_t most_held_messages = 4 * most_members;

/// The state of a transfer comes in a note, which the codec has not checked. A member that was
/// never told the members installs its own state with none.
bool is_possible_state(log_position at, const membership& members, term_number term) {
  return value(at.index) <= highest_count / 2 && value(at.term) <= value(term) + longest_term_leap
         && (members == membership{} || decode_members(encode_members(members)));
}

} // namespace

template <class Body>
void raft_core::send_when_durable(node_id to, Body body, bool counts_as_sound) {
  if (held_.size() >= most_held_messages) return;
  held_.push_back({log().promises_made(), context_.address(to, std::move(body))});
  if (counts_as_sound) held_.back().what.message.is_in_doubt = false;
}

raft_core::raft_core(core_setup setup, core_time now)
    : context_(setup),
      election_(context_, log().promises_made() != 0 ? setup.preferred_leader : node_id{}, now),
      applied_(log().checkpoint().at), next_beat_(now + group_beat) {
  invariant(context_.start != incarnation{});
  context_.for_others([&](node_id node) { send_when_durable(node, hello{}); });
  choose_role(now);
}

// -- Messages
// --------------------------------------------------------------------------------------

bool raft_core::on_message(node_id from, raft_message message, core_time now) {
  if (from == self() || value(message.term) > value(log().term()) + longest_term_leap) return false;
  if (is_stopped_) return true;
  const auto& body = message.body;
  if (std::holds_alternative<append_request>(body)) return on_append(from, message, now);
  if (std::holds_alternative<append_answer>(body)) return on_append_answer(from, message, now);
  // Somebody misses the leader, or the leader has started anew.
  if (follower_ && (std::holds_alternative<vote_request>(body) || from == follower_->leader())
      && !std::holds_alternative<timeout_now>(body))
    follower_->end_patience(now);
  if (std::holds_alternative<vote_request>(body)) on_vote_request(from, message, now);
  else if (std::holds_alternative<vote_answer>(body)) on_vote_answer(from, message, now);
  else if (std::holds_alternative<hello>(body)) on_hello(from, message, now);
  else if (follower_ && is_from_leader(from, message)) {
    if (std::holds_alternative<resignation>(body)) follower_->on_resignation();
    if (std::holds_alternative<timeout_now>(body)) election_.stand(true, now);
    if (log().term() != message.term) follower_.reset();
  }
  return true;
}

bool raft_core::ignores(node_id node) const {
  return log().is_in_doubt() && !context_.holders.empty()
         && std::ranges::count(context_.holders, node) == 0;
}

bool raft_core::is_contradicted_by(node_id from, const raft_message& message) const {
  const auto* append = std::get_if<append_request>(&message.body);
  return append != nullptr && !is_stopped_ && message.term >= log().term()
         && (log().members().contains(from) || !has_leader() || leader() == from)
         && contradicts_commit(log(), *append, message.term);
}

void raft_core::begin_doubt(incarnation next) {
  resign();
  follower_.reset();
  election_.abandon();
  held_.clear();
  context_.start = next;
  context_.recalled.reset();
  context_.log.begin_doubt();
  context_.for_others([&](node_id node) { send_when_durable(node, hello{}); });
}

bool raft_core::is_from_leader(node_id from, const raft_message& message) const {
  return follower_ && follower_->leader() == from && follower_->leader_start() == message.sender
         && message.term == log().term();
}

void raft_core::adopt_term(term_number term) {
  if (term <= log().term()) return;
  if (leader_) unresigned_ = log().term();
  leader_.reset();
  follower_.reset();
  election_.abandon();
  context_.log.set_vote({term, {}, {}});
}

void raft_core::resign() {
  if (leader_) unresigned_ = log().term();
  send_resignation();
  leader_.reset();
}

void raft_core::send_resignation() {
  const term_number led = std::exchange(unresigned_, {});
  if (led == term_number{}) return;
  context_.for_others([&](node_id node) {
    addressed_message what = context_.address(node, resignation{});
    what.message.term = led;
    context_.effects.messages.push_back(std::move(what));
  });
}

// Followers that the successor has not reached would wait for this member's campaign, which a
// reluctant member puts off. The successor's disk may be as slow as this one.
void raft_core::resign_if_due(core_time now) {
  if (now >= resign_at_) send_resignation();
  if (unresigned_ == term_number{} || !log().has_kept_promises()) resign_at_ = never;
  else resign_at_ = std::min(resign_at_, now + wait_for_successors_campaign);
}

bool raft_core::on_append(node_id from, raft_message& message, core_time now) {
  auto& append = std::get<append_request>(message.body);
  const bool is_known = is_from_leader(from, message);
  // A member that lags may not know the leader as a member, but then it has no other.
  if (!is_known && !log().members().contains(from) && has_leader()) return true;
  if (message.term < log().term()) {
    send_when_durable(from, hello{});
    return true;
  }
  if (contradicts_commit(log(), append, message.term)) return false;
  if (!is_known) {
    if (message.term == log().term() && (leader_ || follower_)) return false;
    adopt_term(message.term);
    election_.abandon();
    follower_.emplace(context_, from, message.sender);
    if (context_.keeps_votes && context_.rules.records_leader)
      context_.log.set_vote({message.term, from, message.sender});
  }
  if (log().checkpoint().stands_in && context_.rules.replaces_stand_in) begin_receiving();
  if (follower_) follower_->on_append(std::move(append), now);
  return true;
}

bool raft_core::on_append_answer(node_id from, const raft_message& message, core_time now) {
  follower_progress* follower = leader_ ? leader_->find(from) : nullptr;
  if (follower == nullptr || message.term != log().term()
      || std::get<append_answer>(message.body).asker != context_.start)
    return true;
  return leader_->on_answer(*follower, message, now);
}

void raft_core::on_vote_request(node_id from, const raft_message& message, core_time now) {
  const auto& request = std::get<vote_request>(message.body);
  const bool is_member = log().members().contains(from);
  if (follower_ && follower_->leader() == from && message.term >= log().term()
      && (request.is_pre || message.term > log().term()))
    follower_->on_sign_of_end();
  if (!is_member && (has_leader() || !log().may_name_other_members(request.last))) return;
  if (!request.is_pre && (request.is_forced || !has_leader())) adopt_term(message.term);
  // The hand-over has failed. Those that the successor has not reached would refuse their votes.
  if (request.is_pre && !election_.awaits(from)) send_resignation();
  const bool vouches = election_.vouches_for(from, message);
  send_when_durable(from, election_.on_request(from, message, has_leader(), now), vouches);
  if (follower_progress* follower = leader_ ? leader_->find(from) : nullptr) follower->beat_now();
}

void raft_core::on_vote_answer(node_id from, const raft_message& message, core_time now) {
  if (has_leader() || (!log().members().contains(from) && !election_.has_asked_holder(from)))
    return;
  adopt_term(message.term);
  const term_number before = log().term();
  election_.on_answer(from, message, now);
  if (log().term() != before) follower_.reset();
}

void raft_core::on_hello(node_id from, const raft_message& message, core_time now) {
  if (follower_ && follower_->leader() == from && message.term >= log().term()
      && (message.term > log().term() || message.sender != follower_->leader_start()))
    follower_->on_sign_of_end();
  follower_progress* follower = leader_ ? leader_->find(from) : nullptr;
  if (follower == nullptr) return election_.on_hello(from);
  if (message.term > log().term()) {
    // News of the successor's term can overtake its request. A resignation would call rivals.
    // Only a voter would learn of a failure, by a pre-vote.
    if (leader_->called() != node_id{} && log().members().is_voter(self()))
      election_.await_successor(leader_->called(), now);
    else resign();
    return adopt_term(message.term);
  }
  follower->on_heard(context_, message);
  follower->beat_now();
}

void raft_core::on_leader_restart() {
  if (follower_) follower_->on_sign_of_end();
}

void raft_core::on_unsent(const addressed_message& unsent, core_time now) {
  const auto* append = std::get_if<append_request>(&unsent.message.body);
  follower_progress* follower = leader_ ? leader_->find(unsent.to) : nullptr;
  if (follower != nullptr && append != nullptr && !append->entries.empty())
    follower->on_unsent(append->previous.index, now);
}

bool raft_core::on_read(const read_order& order, std::vector<log_entry> entries) {
  const bool is_usable = !entries.empty() && entries.front().at.index == order.from
                         && log().tail().holds(entries.front().at);
  if (!is_usable) {
    entries.clear();
    if (order.cuts == log().cuts()) {
      if (order.from > log().checkpoint().at.index) return false;
      context_.log.forget_through(order.from);
    }
  }
  if (order.reader == node_id{}) commands_.on_read(std::move(entries));
  else if (follower_progress* follower = leader_ ? leader_->find(order.reader) : nullptr)
    follower->on_read(std::move(entries));
  return true;
}

// -- The end of a turn
// -----------------------------------------------------------------------------

core_time raft_core::beat_due() const {
  if (leader_ && leader_->is_resting()) return never;
  const bool is_patient = follower_ && context_.reluctant == reluctance::none && !needs_transfer();
  return is_patient ? std::max(next_beat_, follower_->patient_until()) : next_beat_;
}

// Counts beats, not time: a member that was stalled accuses nobody.
void raft_core::beat(core_time now) {
  if (follower_ && !context_.is_up(follower_->leader())) follower_->end_patience(now);
  if (now < next_beat_) return;
  next_beat_ = now + group_beat;
  ++context_.beats;
  if (leader_) leader_->on_beat();
  if (follower_ && context_.counts_silence_of(follower_->leader())) follower_->on_beat(now);
}

void raft_core::choose_role(core_time now) {
  const bool is_alone = log().members().voters.size() == 1 && log().members().is_voter(self());
  if (leader_ && !is_alone && (!leader_->has_quorum() || !context_.is_up(self()))) resign();
  if (has_leader()) {
    unresigned_ = {};
    return election_.rest();
  }
  const term_number before = log().term();
  if (!election_.has_won()) election_.advance(follower_ ? follower_->leader() : node_id{}, now);
  if (log().term() != before) follower_.reset();
  if (!election_.has_won()) return;
  has_won_in_doubt_ = election_.has_majority_in_doubt() && log().last().index != log_index{};
  election_.rest();
  leader_ = std::make_unique<leader_role>(context_, round_);
}

// While a voter is missing, the doubt after a crash of another one would stop the group. So would a
// crash of all, which an idle group has no reason to risk.
void raft_core::choose_syncs(core_time now) {
  constexpr core_time idle_after = std::chrono::seconds{5};
  if (std::exchange(newest_seen_, log().last().index) != log().last().index)
    idle_at_ = now + idle_after;
  const bool is_lazy = context_.may_be_lazy()
                       && (leader_ ? wants_lazy_ && now < idle_at_ && leader_->do_all_follow()
                                   : log().is_lazy() && has_leader());
  if (is_lazy == log().is_lazy()) return;
  context_.log.set_lazy(is_lazy);
  if (leader_) leader_->beat_now();
}

void raft_core::take_writes() {
  for (storage::log_write& write : context_.log.take_writes()) {
    if (context_.has_log) context_.effects.writes.push_back(std::move(write));
    else if (context_.keeps_votes) votes_.take(write, context_);
    else context_.log.on_written();
  }
}

void raft_core::release_messages() {
  const auto waiting = std::ranges::find_if(held_, [&](const held_message& held) {
    return held.promises > log().promises_kept() && context_.rules.syncs_before_vote;
  });
  for (auto held = held_.begin(); held != waiting; ++held)
    context_.effects.messages.push_back(std::move(held->what));
  held_.erase(held_.begin(), waiting);
  if (held_.empty()) held_.shrink_to_fit();
}

void raft_core::release_entries() {
  const log_tail& tail = log().tail();
  const bool has_log = context_.has_log;
  const log_index done =
      std::min(applied_.index, has_log ? log().writable() : log().checkpoint().at.index);
  // Without a log a follower keeps them as well, since it may have to lead.
  log_index unwanted = has_log ? done : log_index{};
  if (leader_) unwanted = leader_->held_by_all();
  else if (follower_ && !has_log) unwanted = follower_->held_by_all();
  log_index through = std::max(tail.released(), std::min(done, unwanted));
  const std::uint64_t allowed =
      kept_.keep(std::min(tail.weight(through, done),
                          has_log ? context_.limits.kept : context_.limits.kept_without_log));
  while (tail.weight(through, done) > allowed)
    through = through + 1;
  if (has_log) context_.log.release_through(through);
  else context_.log.forget_through(through);
}

core_effects raft_core::flush(core_time now) {
  if (is_stopped_) return {};
  beat(now);
  choose_role(now);
  resign_if_due(now);
  choose_syncs(now);
  if (leader_) {
    // Without a log an entry is durable at once, and its commit may allow the next.
    for (log_index last{}; std::exchange(last, log().last().index) != log().last().index;) {
      if (!context_.has_log) take_writes();
      leader_->decide(now);
    }
    confirmed_round_ = std::max(confirmed_round_, leader_->confirmed_round());
  }
  if (!context_.has_log) take_writes();
  pass_own_entries();
  release_messages();
  const bool gathers = leader_ && log().has_kept_promises() && !leader_->send(now);
  is_behind_ = log().tail().weight(applied_.index, log().writable()) > context_.limits.unapplied;
  if (follower_) follower_->flush(!is_behind_);
  if (!gathers) take_writes();
  release_entries();
  return std::exchange(context_.effects, {});
}

void raft_core::hurry(node_id to) {
  if (leader_) leader_->hurry(to);
}

core_time raft_core::deadline() const {
  if (is_stopped_) return never;
  const bool may_send = leader_ && log().has_kept_promises();
  const core_time sync_at = leader_ && log().is_lazy() ? idle_at_ : never;
  return std::min({beat_due(), election_.deadline(), resign_at_, sync_at,
                   may_send ? leader_->deadline() : never});
}

std::vector<addressed_message> raft_core::stop() {
  context_.effects = {};
  resign();
  if (follower_) follower_->end_patience({}); // a leader that rests would not miss it
  follower_.reset();
  is_stopped_ = true;
  return std::exchange(context_.effects.messages, {});
}

// -- State
// -----------------------------------------------------------------------------------------

node_id raft_core::leader() const {
  if (leader_) return self();
  return follower_ && follower_->is_leader_alive() ? follower_->leader() : node_id{};
}

bool raft_core::is_current() const {
  return has_caught_up_ && !log().is_in_doubt() && !needs_transfer() && has_leader();
}

bool raft_core::has_lagging_voter() const {
  if (leader_) return leader_->has_lagging_voter();
  return !has_leader() || follower_->held_by_all() == log_index{};
}

leader_progress raft_core::progress_of_leader() const {
  if (leader_) return {log().term(), log().committed(), log().last().index};
  return follower_ && has_leader() ? follower_->progress() : leader_progress{};
}

std::vector<peer_status> raft_core::peers() const {
  std::vector<peer_status> all;
  all.reserve(log().members().voters.size());
  context_.for_others([&](node_id node) {
    peer_status status{node, log().members().is_voter(node), context_.is_up(node), 0};
    if (const follower_progress* follower = leader_ ? leader_->find(node) : nullptr) {
      status.is_current = leader_->is_current(*follower);
      status.may_lead = follower->may_lead(context_);
      status.is_following = follower->is_following(context_);
      status.reluctant = follower->reluctant();
      status.lag = log().committed() - std::min(log().committed(), follower->acked());
    }
    all.push_back(status);
  });
  return all;
}

// -- Applying
// --------------------------------------------------------------------------------------

// A deposed leader's `applied_` may name an entry that has been replaced; then it has to rewind.
bool raft_core::may_apply() const {
  return !is_stopped_ && applied_.index < log().writable() && !log().checkpoint().is_receiving
         && log().tail().holds(applied_);
}

void raft_core::pass_own_entries() {
  while (may_apply()) {
    const log_entry* entry = log().tail().find(applied_.index + 1);
    if (entry == nullptr || entry->kind == entry_kind::command) break;
    applied_ = entry->at;
  }
  const auto goal = follower_ ? follower_->first_commit() : std::nullopt;
  has_caught_up_ |= is_established() || (goal && applied_.index >= *goal);
}

const log_entry* raft_core::next_command() {
  while (may_apply()) {
    const log_entry* command = commands_.fetch(context_, {}, applied_.index + 1);
    if (command == nullptr || command->kind == entry_kind::command) return command;
    applied_ = command->at;
  }
  commands_.pass(applied_.index);
  pass_own_entries();
  return nullptr;
}

void raft_core::pop_command() {
  invariant(may_apply());
  applied_ = log().tail().position(applied_.index + 1);
  pass_own_entries();
}

void raft_core::rewind() { applied_ = log().checkpoint().at; }

void raft_core::checkpoint(log_position durable, std::string state, bool forgets) {
  // The owner's sync may have begun before an install.
  if (durable.index < log().checkpoint().at.index) return;
  context_.log.set_checkpoint(durable, std::move(state), forgets);
  if (applied_.index < durable.index) applied_ = durable;
  if (forgets && !context_.has_log) context_.log.forget_through(durable.index);
}

// -- Leading
// ---------------------------------------------------------------------------------------

bool raft_core::may_serve() const {
  return is_established() && !leader_->is_handing_over()
         && applied_.index >= leader_->last_command();
}

log_position raft_core::propose(std::string body) {
  invariant(is_leader());
  return leader_->propose(std::move(body), 0);
}

log_position raft_core::propose_applied(std::string body, std::uint64_t publishes) {
  invariant(is_established() && applied_.index >= leader_->last_command());
  applied_ = leader_->propose(std::move(body), publishes);
  return applied_;
}

std::uint64_t raft_core::begin_round() {
  invariant(is_leader());
  leader_->set_round(++round_);
  return round_;
}

void raft_core::abstain(core_time until) {
  resign();
  election_.abstain(until);
}

void raft_core::seize(core_time now) {
  constexpr std::uint64_t beyond_lost_terms = std::uint64_t{1} << 20;
  adopt_term(term_number{value(log().term()) + beyond_lost_terms * context_.term_step});
  const membership alone{{self()}, {}};
  context_.log.tell_members(alone);
  context_.log.append({{log().last().index + 1, log().term()},
                       entry_kind::members,
                       std::make_shared<const std::string>(encode_members(alone))});
  election_.hurry(now);
}

bool raft_core::want_voters(std::vector<node_id> voters, std::vector<node_id> observers) {
  return leader_ && leader_->want_voters(std::move(voters), std::move(observers));
}

// -- Transfers and notes
// ---------------------------------------------------------------------------

bool raft_core::needs_transfer() const {
  return log().checkpoint().is_receiving || (follower_ && follower_->lacks_entries());
}

void raft_core::begin_receiving() {
  if (log().checkpoint().is_receiving) return;
  resign();
  election_.abandon();
  context_.log.begin_receiving();
  receiving_promise_ = log().promises_made();
}

bool raft_core::is_receiving() const {
  return log().checkpoint().is_receiving && log().promises_kept() >= receiving_promise_;
}

bool raft_core::install(log_position at, membership members, std::string state, core_time now) {
  const term_number before = log().term();
  if (!is_possible_state(at, members, before)) return false;
  resign();
  election_.abandon();
  if (!context_.log.install(at, std::move(members), std::move(state))) return false;
  applied_ = at;
  if (log().term() != before) follower_.reset();
  if (follower_) follower_->on_install();
  if (!has_leader()) election_.hurry(now);
  return true;
}

void raft_core::stand_in(log_position at, std::string state, core_time now) {
  if (install(at, log().members(), std::move(state), now)) context_.log.set_stand_in(true);
}

bool raft_core::takes_notes_from(node_id node) const {
  return !is_stopped_
         && (log().members().contains(node) || (follower_ && follower_->leader() == node));
}

} // namespace troupe::raft
