#include "actors/raft/group_member.hpp"

#include <algorithm>
#include <atomic>
#include <utility>
#include <variant>

#include "actors/observe/logger.hpp"
#include "actors/raft/cpu_shortage.hpp"
#include "actors/raft/store_lineage.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::raft {
namespace {

constexpr std::size_t most_waiting_notes = 4096, most_waiting_note_bytes = 64 << 20;

core_setup core_setup_of(member_setup& setup, std::function<void()> wake) {
  core_setup core;
  core.group = setup.group;
  core.self = setup.port->self();
  core.start = incarnation{random_seed() | 1};
  core.has_log = setup.log != nullptr;
  core.keeps_votes = !core.has_log && setup.vote_log != nullptr && setup.lineage != nullptr;
  core.stored = std::move(setup.stored);
  core.term_step = raft_core::unique_term_step;
  // A run in between may have been one of a release that keeps no votes.
  if (auto& record = core.stored.checkpoint;
      core.keeps_votes && record
      && !setup.lineage->is_latest_run(decode_fields<std::uint64_t>(record->state).value_or(0)))
    record->is_in_doubt = true;
  core.first.members = std::move(setup.first_members);
  core.first.is_in_doubt = !setup.is_sound;
  core.preferred_leader = setup.preferred_leader;
  core.is_up = [port = setup.port, has_log = core.has_log](node_id node) {
    if (node == port->self()) return port->is_fit() || (!has_log && port->has_sick_disk());
    return has_log ? port->is_up(node) : port->is_reachable(node);
  };
  core.load = [port = setup.port](node_id node) { return port->load(node); };
  core.budgets.memory = setup.port->memory();
  core.budgets.admits = [port = setup.port, group = setup.group](node_id to, std::uint64_t bytes) {
    return port->admits(to, group, bytes);
  };
  core.budgets.wake = std::move(wake);
  return core;
}

bool is_sole_voter(const group_member& member) {
  return member.members().voters.size() == 1 && member.members().is_voter(member.self());
}

bool is_established_append(const raft_message& message) {
  const auto* append = std::get_if<append_request>(&message.body);
  return append != nullptr && append->is_established;
}

} // namespace

struct group_member::return_path {
  void send(log_result::outcome what) const { to_owner({member, std::move(what)}); }

  static inline std::atomic<std::uint64_t> members{0};
  const std::function<void(log_result)> to_owner;
  const job_owner owner;
  const std::uint64_t member = ++members;
};

group_member::group_member(member_setup setup, member_calls calls)
    : group_(setup.group), lane_(setup.lane), label_(std::move(setup.label)), port_(*setup.port),
      log_(setup.log), vote_log_(setup.vote_log), lineage_(setup.lineage),
      wake_(std::move(calls.wake)), return_path_(std::make_shared<return_path>(return_path{
                                        std::move(calls.send), std::move(setup.owner)})),
      core_(
          core_setup_of(setup, [path = return_path_] { path->send(log_result::budget_changed{}); }),
          now()),
      timer_([](void* self, nanos) { static_cast<group_member*>(self)->wake_(); }, this) {
  if (lineage_ != nullptr && is_sole_voter(*this)) lineage_->on_sole_voter(group_);
  port_.attach(group_, *this);
  wake_soon();
}

group_member::~group_member() {
  port_.detach(group_);
  for (const addressed_message& last : core_.stop())
    send(last);
}

void group_member::wake_soon() { port_.home().timers().arm(timer_, now()); }

void group_member::advance() {
  if (!failure_.empty()) return;
  if (disputes_.has_rivals() && is_current()) disputes_.on_current(leader());
  check_lineage();
  if (is_leader() && committed() < last().index) core_.set_short_of_cpu(is_short_of_cpu(now()));
  core_effects effects = core_.flush(now());
  for (storage::log_write& what : effects.writes)
    write(std::move(what));
  for (const addressed_message& what : effects.messages)
    if (!send(what)) core_.on_unsent(what, now());
  for (const read_order& order : effects.reads)
    read(order);
  if (effects.late_successor != node_id{})
    log::warn("{} keeps its leader: peer {} has not taken over in time. Repeat the step-down when "
              "that replica is current",
              label_, to_text(effects.late_successor));
  port_.home().timers().arm(timer_, core_.deadline());
  if (leader() == known_leader_) return;
  known_leader_ = leader();
  if (known_leader_ == node_id{}) return log::debug("{} has no leader", label_);
  last_leader_ = known_leader_;
  const peer_state* state = port_.peer(last_leader_);
  leader_process_ = state != nullptr ? state->start : incarnation{};
  log::debug("{} has the leader {} in term {}", label_, to_text(known_leader_), value(term()));
}

bool group_member::send(const addressed_message& what) {
  if (is_disbanded_) return true;
  std::string head;
  return port_.send(what.to, lane_, group_, encode_message(what.message, head));
}

void group_member::write(storage::log_write what) {
  what.group = group_;
  if (add_drafts_) add_drafts_(what);
  std::function<void()> synced;
  if (what.is_lazy) synced = [path = return_path_] { path->send(log_result::synced{}); };
  auto done = [path = return_path_](const result<void>& how) {
    path->send(log_result::written{how});
  };
  if (!has_log() && what.checkpoint) what.checkpoint->state = encode_fields(lineage_->run());
  (has_log() ? log_ : vote_log_)->write(std::move(what), std::move(done), std::move(synced));
}

void group_member::read(const read_order& order) {
  const auto done = [path = return_path_, order](result<std::vector<log_entry>> entries) {
    path->send(log_result::read{order, std::move(entries)});
  };
  log_->read(group_, order.from, order.most_bytes, done, return_path_->owner);
}

void group_member::take(log_result& done) {
  if (done.member != return_path_->member) return;
  if (const auto* written = std::get_if<log_result::written>(&done.what)) {
    if (written->how) core_.on_written();
    else fail(written->how.error().context);
  } else if (auto* got = std::get_if<log_result::read>(&done.what)) {
    auto& [order, entries] = *got;
    if (!core_.on_read(order, entries ? std::move(*entries) : std::vector<log_entry>()))
      fail("entry " + std::to_string(value(order.from)) + " cannot be read from the log: "
           + (entries ? "another one is there" : entries.error().context));
  } else if (std::holds_alternative<log_result::synced>(done.what)) {
    core_.on_synced();
  }
  wake_();
}

void group_member::fail(const std::string& reason) {
  if (!failure_.empty()) return;
  failure_ = reason.empty() ? "the log has failed" : reason;
  log::error("{} takes no part in its group on this node any more: {}", label_, failure_);
  for (const addressed_message& last : core_.stop())
    send(last);
}

bool group_member::on_message(node_id from, std::string_view body) {
  auto message = decode_message(body);
  if (!message) return false;
  check_lineage();
  if (core_.ignores(from) || disputes_.ignores(from, *message, now())) return true;
  if (const auto* note = std::get_if<owner_note>(&message->body)) keep_note(from, note->body);
  else if (is_sole_voter(*this) && is_established_append(*message) && lineage_ != nullptr
           && lineage_->is_old_sole_voter(group_))
    on_fork("it was the only voter, and the group has grown since");
  else if (core_.is_contradicted_by(from, *message))
    on_contradiction(from, is_established_append(*message));
  else if (!core_.on_message(from, std::move(*message), now())) return false;
  wake_();
  return true;
}

void group_member::check_lineage() {
  if (is_settled_ || lineage_ == nullptr) return;
  is_settled_ = is_current() || (core_.doubts_everything() && has_kept_promises());
  if (is_settled_) lineage_->settle(group_);
  else if (!core_.doubts_everything() && lineage_->must_doubt(group_))
    core_.begin_doubt(incarnation{random_seed() | 1});
}

void group_member::on_contradiction(node_id from, bool is_established) {
  if (leader() == from) core_.on_leader_restart();
  // Memory has no quarantine, so such a replica gives way to a quorum only.
  const bool are_voters_up =
      has_log() && std::ranges::all_of(members().voters, [this](node_id voter) {
        return port_.is_up(voter);
      });
  const dispute_core::verdict verdict =
      disputes_.on_contradiction(from, {is_established, is_current(), are_voters_up}, now());
  const std::string evidence =
      "the leader, peer " + to_text(from) + ", contradicts an entry that is committed here";
  if (verdict == dispute_core::verdict::yield) on_fork(evidence);
  if (verdict == dispute_core::verdict::report)
    log::warn("{}: {}, and is not followed. A server may have run on an old copy of its store; "
              "start all servers of the group",
              label_, evidence);
}

void group_member::on_fork(const std::string& evidence) {
  if (!failure_.empty()) return;
  if (lineage_ != nullptr) lineage_->on_fork(group_, label_ + ": " + evidence);
  fail("this replica has forked, as after a start on an old copy of a store, and begins anew: "
       + evidence);
  wake_soon();
}

void group_member::on_peers() {
  // A leader that was down counts as alive again once its node is up, in whichever process.
  const peer_state* state = port_.peer(last_leader_);
  if (state != nullptr && state->start != leader_process_ && leader() == last_leader_)
    core_.on_leader_restart();
  std::uint64_t processes = 0;
  for (const auto* nodes : {&members().voters, &members().learners})
    for (const node_id node : *nodes)
      if (const peer_state* peer = port_.peer(node); peer != nullptr && peer->is_up)
        processes += value(peer->start);
  if (std::exchange(processes_up_, processes) != processes) core_.on_members_nodes();
  wake_();
}

const log_entry* group_member::next_command() {
  const log_entry* command = core_.next_command();
  if (command == nullptr && core_.waits_for_flush()) wake_soon();
  return command;
}

void group_member::pop_command() { core_.pop_command(); }

void group_member::rewind() {
  core_.rewind();
  wake_soon();
}

std::vector<log_entry> group_member::unlogged_commands() const {
  std::vector<log_entry> out;
  if (has_log() || is_receiving()) return out;
  for (log_index at = last_checkpoint().at.index + 1; at <= last().index; at = at + 1) {
    const log_entry* entry = core_.log().tail().find(at);
    if (entry == nullptr) break;
    if (entry->kind == entry_kind::command) out.push_back(*entry);
  }
  return out;
}

void group_member::checkpoint(log_position durable, std::string state, bool forgets) {
  core_.checkpoint(durable, std::move(state), forgets);
  wake_soon();
}

log_position group_member::propose_applied(std::string body, std::uint64_t publishes) {
  wake_soon();
  return core_.propose_applied(std::move(body), publishes);
}

log_position group_member::propose(std::string body) {
  wake_soon();
  return core_.propose(std::move(body));
}

std::uint64_t group_member::begin_round() {
  wake_soon();
  return core_.begin_round();
}

void group_member::want_voters(std::vector<node_id> voters, std::vector<node_id> observers) {
  if (core_.want_voters(std::move(voters), std::move(observers))) wake_soon();
}

bool group_member::hand_over(node_id to) {
  if (!core_.hand_over(to, now())) return false;
  wake_soon();
  return true;
}

void group_member::seize() {
  core_.seize(now());
  wake_soon();
}

void group_member::begin_receiving() {
  core_.begin_receiving();
  wake_soon();
}

bool group_member::install(log_position at, membership members, std::string state) {
  wake_soon();
  return core_.install(at, std::move(members), std::move(state), now());
}

void group_member::stand_in(log_position at, std::string state) {
  wake_soon();
  core_.stand_in(at, std::move(state), now());
}

bool group_member::send_note(node_id to, std::string_view body) {
  // Its receiver asks again for any other note that is dropped.
  if (body.size() > group_limits{}.entry) {
    if (!std::exchange(has_reported_note_, true))
      log::error("{} cannot send its state of {} MiB to peer {} in one message, so that peer stays "
                 "behind until `troupe cluster upgrade`",
                 label_, body.size() >> 20, to_text(to));
    return false;
  }
  return failure_.empty() && send(core_.note(to, body));
}

void group_member::keep_note(node_id from, std::string_view body) {
  if (!core_.takes_notes_from(from) || notes_.size() >= most_waiting_notes
      || note_bytes_ >= most_waiting_note_bytes)
    return;
  core_.hurry(from); // a read waits for the commit that it asks for
  note_bytes_ += body.size();
  notes_.push_back({from, std::string{body}});
}

std::vector<group_note> group_member::take_notes() {
  note_bytes_ = 0;
  return std::exchange(notes_, {});
}

} // namespace troupe::raft
