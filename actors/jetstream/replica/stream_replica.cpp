#include "actors/jetstream/replica/stream_replica.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/raft_network.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds longest_drain{500};
/// A leader whose output waits so long drops it. Publishers then find no responders instead of
/// silence, and a follower without which there is no quorum gets its transfer.
constexpr std::chrono::seconds longest_stall{10}, longest_stall_of_transfer{1};
/// The successor may have no files either. Without a pause the lead would circle at full speed.
constexpr std::chrono::seconds hand_over_again_after{1};

raft::member_setup member_setup_of(stream_setup& stream, raft::raft_port& port) {
  group_setup& group = *stream.group;
  raft::member_setup out;
  out.group = group.id;
  out.lane = raft::lane_of(stream.account->name(), stream.config.name);
  out.label = label_of(stream);
  out.port = &port;
  if (stream.store.kind == storage::medium::disk) out.log = stream.tools->cluster->log.get();
  out.stored = std::move(group.stored);
  out.first_members.voters = group.peers;
  std::ranges::sort(out.first_members.voters);
  out.is_sound = group.is_sound;
  out.preferred_leader = group.peers.at(0);
  return out;
}

/// The leader; for the leader a follower, if one is in touch.
raft::node_id source_of_ids(const raft::group_member& member) {
  for (const raft::peer_status& peer : member.peers())
    if (member.is_leader() && peer.may_lead) return peer.node;
  return member.leader();
}

} // namespace

stream_replica::stream_replica(const replica_parts& parts)
    : s_(parts), tools_(*s_.setup.tools->cluster),
      port_(tools_.network->port(s_.turns.home().index())),
      member_(member_setup_of(s_.setup, port_), {[this] { s_.turns.soon(); }, s_.turns.courier()}),
      recall_(s_.core.store().totals().last), report_(s_, {member_, port_, tools_}, files_) {
  s_.setup.facts.step_down = [this](const stream_placement& wanted) { return step_down(wanted); };
  s_.bus.watch_pulls([this](std::string_view reply) { pulls_.on_pull(reply); });
}

stream_replica::~stream_replica() {
  leader_.reset();
  s_.setup.facts.step_down = nullptr;
  s_.bus.watch_pulls(nullptr);
}

// The files.

void stream_replica::use_files(storage::consumer_log& log, commit_core& commits) {
  log_ = &log;
  commits_ = &commits;
  has_failed_ = false;
  files_.emplace(s_.core.store(), log);
  follower_.emplace(
      follower_parts{label_of(s_.setup), member_, s_.core, *files_, commits, s_.turns, s_.alarm},
      log.notes().empty());
}

void stream_replica::on_failure() {
  has_failed_ = true;
  drop_files();
}

void stream_replica::drop_files() {
  if (!follower_) return;
  leader_.reset();
  sender_.drop_answers();
  follower_.reset();
  files_.reset();
  member_.rewind();
  s_.turns.soon();
}

void stream_replica::on_change() {
  if (!leader_) s_.core.follow(s_.setup.config);
  s_.turns.soon();
}

std::optional<commit_unit> stream_replica::take_writable() {
  if (!follower_ || (leader_ && !leader_->still_leads())) return std::nullopt;
  return follower_->take_writable();
}

void stream_replica::on_written(const commit_unit& unit) {
  if (follower_ && !follower_->on_written(unit)) drop_files();
  if (is_finishing_) member_.advance(); // no turn follows
}

// Turns.

void stream_replica::begin_turn() {
  member_.advance();
  if (!member_.failure().empty()) throw std::runtime_error(member_.failure());
  if (*s_.setup.group->has_hole) throw std::runtime_error(hole_text(s_.setup));
  if (s_.setup.store.kind == storage::medium::disk) is_log_full_ = tools_.log->health().is_full;
  check_leader();
  read_notes();
  if (!follower_) {
    if (has_failed_ && member_.is_leader() && now() >= hand_over_at_ && member_.hand_over({}))
      hand_over_at_ = now() + hand_over_again_after;
    return;
  }
  if (!leader_ && !is_finishing_) {
    follower_->advance();
    if (member_.may_serve()) lead();
  }
  if (leader_) leader_->work();
  if (leader_ && successor_ && !leader_->is_draining()) {
    leader_->drain();
    drained_by_ = now() + longest_drain;
  }
  answer_transfers();
  recall_ids();
}

void stream_replica::end_turn() {
  member_.advance();
  if (leader_ && leader_->still_leads()) leader_->release();
  if (member_.is_leader() && (!leader_ || leader_->still_leads()))
    for (const auto& [to, note] : sender_.take_ready(member_.committed()))
      member_.send_note(to, note);
  check_leader();
  follow_wish();
  report_.on_turn({.is_serving = leader_.has_value(), .is_recalling_ids = !recall_.is_done()});
}

void stream_replica::read_notes() {
  for (const raft::group_note& one : member_.take_notes()) {
    std::optional<replica_note> note = decode_note(one.body);
    if (!note) {
      log::warn("{}: a malformed note of {} is ignored", label_of(s_.setup),
                tools_.name_of(one.from));
    } else if (auto* pulls = std::get_if<pulls_note>(&*note)) {
      // A leader's last notes may arrive in the turn that ends its term. They only add, since a
      // newer list may be here already.
      if (one.from != member_.leader()) pulls->is_complete = false;
      pulls_.on_note(*pulls);
    } else if (std::holds_alternative<head_request>(*note)
               || std::holds_alternative<slice_request>(*note)) {
      if (member_.is_leader()) sender_.on_request(one.from, std::move(*note));
    } else if (const auto* asked = std::get_if<ids_request>(&*note)) {
      if (!follower_ || asked->term != member_.term()) continue;
      if (auto page = answer_recall(*asked, s_.core))
        member_.send_note(one.from, encode_note(std::move(*page)));
    } else if (const auto* ids = std::get_if<ids_note>(&*note)) {
      if (follower_) recall_.on_note(one.from, *ids, s_.core);
    } else if (follower_) {
      follower_->on_note(one.from, std::move(*note));
    }
  }
}

void stream_replica::recall_ids() {
  if (member_.is_receiving()) recall_ = id_recall(s_.core.store().totals().last);
  if (recall_.is_done() || !member_.is_current()) return;
  const raft::node_id peer = source_of_ids(member_);
  if (peer == member_.self()) return;
  if (const auto request = recall_.take_request(peer, member_.term(), now()))
    member_.send_note(peer, encode_note(*request));
  else if (recall_.is_done())
    log::warn("{}: {} does not send the ids of removed messages; for one duplicate window this "
              "replica may store such a message again",
              label_of(s_.setup), tools_.name_of(peer));
  s_.alarm.not_after(recall_.next_due());
}

void stream_replica::answer_transfers() {
  if (!member_.is_leader()) sender_ = {};
  if (!sender_.has_requests() || is_reading_ || !follower_->is_consistent()
      || files_->has_message_changes())
    return;
  const raft::log_position at = member_.applied();
  const auto missing = sender_.answer(
      {s_.core, *files_, at, member_.members_at(at.index), member_.last().index}, now());
  if (!missing) throw std::runtime_error("a transfer has failed: " + missing.error().context);
  commits_->touch_readers(now());
  if (!*missing) return;
  is_reading_ = true;
  s_.turns.read_elsewhere(s_.core.store(), **missing, [this] { is_reading_ = false; });
}

// Roles.

void stream_replica::lead() {
  leader_.emplace(s_, leader_parts{member_, *files_, *log_, *commits_, *follower_, pulls_});
  report_.on_lead();
}

void stream_replica::check_leader() {
  if (!leader_) return;
  if (!leader_->still_leads()) return stop_leading();
  if (leader_->is_drained() || now() >= drained_by_) {
    const std::optional<raft::node_id> successor = successor_;
    stop_leading();
    if (successor) member_.hand_over(*successor);
    return;
  }
  const auto later = [](nanos since, nanos span) {
    return since == nanos::max() ? since : since + span;
  };
  const nanos stalled = leader_->stalled_since();
  const nanos give_up_at =
      std::min(later(stalled, longest_stall),
               later(std::max(stalled, sender_.held_since()), longest_stall_of_transfer));
  if (now() < give_up_at) return s_.alarm.not_after(std::min(give_up_at, drained_by_));
  log::warn("{}: no quorum confirms its entries; it takes no messages until one does",
            label_of(s_.setup));
  stop_leading();
}

void stream_replica::follow_wish() {
  const bool serves = leader_ && !leader_->is_draining() && !successor_;
  if (const auto heir = wish_.advance(serves ? leader_->committed_version() : 0)) {
    successor_ = heir;
    s_.turns.soon();
  }
}

void stream_replica::stop_leading() {
  successor_.reset();
  drained_by_ = nanos::max();
  if (!leader_->is_clean() && rules_in_force.reopens_files) {
    log::info("{}: this replica has ceased to lead before a commit, and opens its files again",
              label_of(s_.setup));
    return drop_files();
  }
  leader_.reset();
  files_->follow();
  s_.turns.soon();
}

std::optional<api_error> stream_replica::step_down(const stream_placement& wanted) {
  raft::node_id to{};
  if (auto why = choose_successor({member_, port_, tools_}, wanted, to)) return why;
  successor_ = to;
  return std::nullopt;
}

void stream_replica::finish(bool is_deleted) {
  is_finishing_ = true;
  check_leader();
  if (leader_ && is_deleted) {
    leader_->end_requests();
  } else if (leader_) {
    leader_->drain();
    drained_by_ = now() + longest_drain;
    return s_.alarm.not_after(drained_by_);
  }
  if (is_deleted) drop_files();
}

bool stream_replica::may_flush() const {
  return follower_ && !follower_->holds_units() && member_.applied().index <= member_.writable();
}

// Reports.

stream_seq stream_replica::committed() const {
  return leader_ ? leader_->committed() : s_.core.store().totals().last;
}

std::int64_t stream_replica::consumer_count() const {
  return files_ ? static_cast<std::int64_t>(files_->consumer_count()) : 0;
}

} // namespace troupe::jetstream
