#include "actors/jetstream/replica/stream_replica.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/replica/member_setup.hpp"
#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/raft_network.hpp"
#include "protocol/invariant.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

/// A leader whose output waits so long drops it. Publishers then find no responders instead of
/// silence, and a follower without which there is no quorum gets its transfer.
constexpr std::chrono::seconds longest_stall{10}, longest_stall_of_transfer{1};

/// Whether a commit may depend on a replica that awaits a transfer.
bool may_need_receiver(const raft::group_member& member) {
  return member.is_in_doubt()
         || !has_following_quorum(member.peers(), member.members_at(member.committed()));
}

} // namespace

stream_replica::stream_replica(const replica_parts& parts)
    : s_(parts), tools_(*s_.setup.tools->cluster),
      port_(tools_.network->port(s_.turns.home().index())),
      member_(member_setup_of(s_.setup, port_),
              {[this] { s_.turns.soon(); }, s_.turns.to_stream()}),
      report_(s_, {member_, port_, tools_}, files_), repair_(s_, member_, port_, report_) {
  s_.setup.facts.step_down = [this](const stream_placement& wanted) { return step_down(wanted); };
  s_.setup.facts.voters = [this] { return member_.members().voters; };
  s_.bus.watch_pulls([this](const pull_event& event) { pulls_.on_pull(event, now()); });
}

stream_replica::~stream_replica() {
  leader_.reset();
  gets_.withdraw();
  s_.setup.facts.step_down = nullptr;
  s_.setup.facts.voters = nullptr;
  s_.bus.watch_pulls(nullptr);
}

// The files.

commit_core::policy stream_replica::commit_policy() const {
  // Gathered bytes count as backlog, and must neither hold publishers back nor refuse them.
  const auto gathered = std::min<std::uint64_t>(64 << 10, s_.setup.tools->most_waiting_bytes / 8);
  return {std::chrono::seconds{1}, false, member_.has_log() ? gathered : 0};
}

void stream_replica::use_files(const role_files& files) {
  invariant(files.log != nullptr && !files_);
  log_ = files.log;
  commits_ = &files.commits;
  failure_ = raft::reluctance::none;
  files_.emplace(s_.core.store(), *log_);
  repair_.examine(files_->marks(), files.hole);
  if (repair_.has_flaws() || repair_.order()) return;
  follower_.emplace(follower_parts{label_of(s_.setup), member_, s_.core, *files_, *commits_,
                                   s_.turns, s_.alarm, *s_.setup.tools->disk_space,
                                   s_.setup.tools->most_waiting_bytes},
                    repair_.hole(), repair_.take_transfer());
}

void stream_replica::on_failure(bool lacks_space) {
  failure_ = lacks_space ? raft::reluctance::full_disk : raft::reluctance::no_files;
  drop_files();
}

bool stream_replica::give_up_files() {
  // The leader drains first; see `consider_handover`.
  if (leader_ && leader_->still_leads() && s_.core.awaits_resident_store()) return false;
  drop_files();
  return true;
}

void stream_replica::on_reopened(const error* failure) {
  if (failure != nullptr) on_failure(failure->code == errc::limit_exceeded);
}

retired_ids stream_replica::replace_store(opened_store next, storage::hole_kind hole) {
  s_.service.unload();
  // The table lacks the ids of mended messages; a peer has those of the removed ones.
  return s_.core.replace(std::move(next), hole == storage::hole_kind::none);
}

void stream_replica::check_files() {
  if (!files_) return;
  repair_.look_at_reads();
  if (!repair_.order()) return;
  // The publishes that are staged get no answer; those that follow reach the next leader.
  if (leader_ && !leader_->is_draining() && leader_->still_leads())
    relay_.begin([this] { s_.service.close(); });
  drop_files();
}

void stream_replica::drop_files() {
  if (!files_) return;
  end_leadership();
  is_reopening_for_update_ |= s_.core.awaits_resident_store();
  gets_.withdraw();
  sender_.drop_answers();
  patches_ = {};
  repair_.on_dropped();
  follower_.reset();
  files_.reset();
  member_.rewind();
  s_.setup.store.synced = promised_by(member_.last_checkpoint()).last();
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

void stream_replica::write(std::optional<commit_unit> due) {
  if (due) follower_->hold(std::move(*due));
  while (std::optional<commit_unit> unit = take_writable())
    s_.host.submit(std::move(*unit));
}

void stream_replica::on_written(const commit_unit& unit) {
  if (follower_ && !follower_->on_written(unit)) drop_files();
  if (is_finishing_) member_.advance(); // no turn follows
}

// Turns.

void stream_replica::begin_turn() {
  using role = message_relay::role;
  if (s_.setup.store.kind == storage::medium::disk) is_log_full_ = tools_.log->health().is_full;
  room_.begin_turn(is_log_full_, failure_ == raft::reluctance::full_disk);
  member_.set_reluctance(reluctance());
  member_.advance();
  if (!member_.failure().empty()) throw std::runtime_error(member_.failure());
  if (is_log_full_) pace_.on_full_turn();
  else pace_.on_turn(member_.committed(), member_.writable(), now());
  check_files();
  check_leader();
  read_notes();
  if (!member_.is_leader()) republished_ = member_.committed();
  // The clients that have waited for this replica belong to that leader.
  if (member_.leader() != raft::node_id{} && !member_.is_leader()) s_.service.end_pause();
  admit_slices();
  if (files_ && !is_finishing_) follow();
  relay_.advance(!leader_ ? role::other : leader_->is_draining() ? role::draining : role::serving);
  if (leader_) leader_->work();
  else serve_gets();
  check_files();
  consider_handover();
  if (!files_) return;
  answer_patches();
  if (is_whole()) answer_transfers();
  check_files();
  if (files_) s_.host.check_disk();
}

void stream_replica::follow() {
  if (!follower_) return repair_.mend();
  follower_->set_blocked(room_.decided().is_blocked());
  // A start republishes the messages that the files lack, and a change of peers checks the files.
  // Only the files prove a commit against a fork, which a voter without the entry makes possible.
  const auto is_up = [this](raft::node_id node) {
    return node == member_.self() || port_.is_up(node);
  };
  follower_->set_urgent(reluctance() > raft::reluctance::slow_disk || s_.setup.place.wish
                        || s_.core.config().republish
                        || !std::ranges::all_of(member_.members().voters, is_up));
  if (follower_->is_deferring() && member_.has_lagging_voter()) follower_->end_deferral();
  // The followers would not write the entries sooner. They need them for gets without a leader.
  member_.delay_commit_notices(s_.core.config().allow_direct
                                   ? nanos{}
                                   : follower_->write_delay() - deferral_limits::min_write_delay);
  if (const auto ok = leader_ ? result<void>() : catch_up(); !ok) {
    repair_.look_at_reads();
    if (!repair_.order() && ok.error().code != errc::io_failed)
      throw std::runtime_error(ok.error().context);
    if (!repair_.order()) repair_.on_difference(ok.error().context);
  }
  repair_.advance(*follower_, *files_, leader_.has_value());
  check_files();
  if (s_.core.awaits_resident_store()) return;
  if (member_.applied().index >= member_.committed()) is_reopening_for_update_ = false;
  if (!leader_ && is_whole() && member_.may_serve()) lead();
}

/// An elected replica republishes the messages whose commit no earlier leader has named.
result<void> stream_replica::catch_up() {
  result<void> ok = follower_->advance(republished_);
  republished_ = std::max(republished_, member_.applied().index);
  follower_->take_republishes().for_each(
      [this](answer_kind, std::string_view to, std::string_view headers, std::string_view body) {
        s_.bus.answer(to, headers, body);
      });
  return ok;
}

/// At once, or the successor would republish the last messages again.
void stream_replica::announce_commit() {
  if (!s_.core.config().republish) return;
  const std::string note =
      encode_note(commit_note{0, member_.last_committed(), member_.committed()}, member_.level());
  for (const raft::node_id peer : member_.members().voters)
    if (peer != member_.self()) member_.send_note(peer, note);
}

/// The files wait for a sync of the log, and their backlog must not hold or refuse a publisher.
void stream_replica::choose_syncs() {
  const bool has_cold_change = files_ && files_->take_cold_change();
  if (s_.core.take_sync_demand() || has_cold_change) synced_through_ = member_.last().index;
  if (!leader_ || !is_lazy_stream(s_.core.config())) return member_.want_lazy(false);
  // Each change of mind costs all replicas a sync.
  if (member_.committed() < synced_through_ || !s_.service.has_room()
      || s_.core.unwritten() >= s_.setup.tools->most_waiting_bytes / 4)
    syncs_until_ = now() + std::chrono::seconds{1};
  member_.want_lazy(now() >= syncs_until_);
}

void stream_replica::end_turn() {
  choose_syncs();
  member_.set_reluctance(reluctance());
  member_.advance();
  if (leader_ && leader_->still_leads()) {
    leader_->release();
    republished_ = member_.committed();
  }
  if (!leader_ || leader_->still_leads()) {
    // A peer writes these into its files.
    const raft::log_index lasting = member_.lasting();
    if (member_.is_leader())
      for (const auto& [to, note] : sender_.take_ready(lasting, member_.level()))
        member_.send_note(to, note);
    for (const auto& [to, note] : patches_.take_ready(lasting, member_.level()))
      member_.send_note(to, note);
  }
  check_leader();
  room_.count_owed();
  report_.set_blocked(room_.decided().is_blocked());
  follow_wish();
  report_.on_turn(leader_.has_value());
}

void stream_replica::read_notes() {
  hand_in_pulls(pulls_, member_);
  for (const raft::group_note& one : member_.take_notes()) {
    if (std::optional<replica_note> note = decode_note(one.body))
      on_note(one.from, std::move(*note));
    else
      log::warn("{}: a malformed note of {} is ignored", label_of(s_.setup),
                tools_.name_of(one.from));
  }
}

void stream_replica::on_note(raft::node_id from, replica_note note) {
  if (auto* pulls = std::get_if<pulls_note>(&note)) {
    pulls_.on_note(std::move(*pulls), from == member_.leader(), now());
  } else if (auto* relayed = std::get_if<relay_note>(&note)) {
    relay_.on_note(from, std::move(*relayed));
  } else if (const auto* asked = std::get_if<commit_request>(&note)) {
    // A new leader does not know yet how much is committed, but it has all of that.
    const raft::log_index upper =
        member_.is_established() ? member_.committed() : member_.last().index;
    member_.send_note(from, encode_note(commit_note{asked->number, member_.last_committed(), upper},
                                        member_.level()));
  } else if (const auto* commit = std::get_if<commit_note>(&note)) {
    member_.note_committed(commit->committed);
    gets_.on_note(*commit);
  } else if (const auto* slice = std::get_if<slice_request>(&note)) {
    slices_.on_request(from, *slice);
  } else if (std::holds_alternative<head_request>(note)) {
    if (member_.is_leader()) sender_.on_request(from, std::move(note));
  } else if (const auto* ordered = std::get_if<step_down_note>(&note)) {
    offer_.on_step_down_of_peer(ordered->term);
  } else if (const auto* wanted = std::get_if<patch_request>(&note)) {
    patches_.on_request(from, *wanted);
  } else if (auto* patch = std::get_if<patch_note>(&note)) {
    repair_.on_note(from, std::move(*patch));
  } else if (const auto* cold = std::get_if<cold_request>(&note)) {
    if (cold->lists.empty()) patches_.on_request(from, *cold);
    else if (files_) repair_.send_lists(from, *cold);
  } else if (auto* part = std::get_if<cold_note>(&note)) {
    repair_.on_note(from, std::move(*part));
  } else if (follower_) {
    follower_->on_note(from, std::move(note));
  }
}

void stream_replica::serve_gets() {
  const bool is_able =
      is_whole() && follower_->is_consistent() && !member_.needs_transfer() && !is_finishing_;
  gets_.advance(
      {is_able ? commits_ : nullptr, relay_.is_busy(), reluctance() != raft::reluctance::none});
}

void stream_replica::admit_slices() {
  if (!member_.is_leader()) slices_.clear();
  if (slices_.empty()) return;
  for (const raft::peer_status& peer : member_.peers())
    if (peer.is_following) slices_.on_following(peer.node);
  for (const auto& [follower, asked] : slices_.take_admitted(now()))
    sender_.on_request(follower, asked);
  s_.alarm.not_after(now() + raft::group_beat); // a group that rests has no other turn
}

void stream_replica::answer_transfers() {
  if (!member_.is_leader()) sender_ = {};
  sender_.expire(now());
  if (!sender_.has_requests() || is_reading_ || !follower_->is_consistent()
      || files_->has_message_changes())
    return;
  const raft::log_position at = member_.applied();
  const auto missing = sender_.answer(
      {s_.core, *files_, at, member_.members_at(at.index), member_.last().index, member_.level()},
      now());
  if (missing) read_for_peer(*missing); // otherwise the store has noted its damage
}

void stream_replica::answer_patches() {
  patches_.expire(now());
  if (!patches_.has_requests() || is_reading_ || files_->has_message_changes()) return;
  read_for_peer(patches_.answer(
      {.store = s_.core.store(),
       .unknown = repair_.unknown(),
       .hole = repair_.hole(),
       .has_flaws = !follower_,
       .awaits_transfer = member_.needs_transfer() || member_.stands_in(),
       .is_consistent = follower_ && follower_->is_consistent(),
       .applied = member_.applied().index,
       .log_end = std::max(member_.last().index, newest_mark(files_->marks()).index),
       .term = member_.term()},
      now()));
}

void stream_replica::read_for_peer(std::optional<stream_seq> missing) {
  commits_->touch_readers(now());
  if (!missing) return;
  is_reading_ = true;
  s_.turns.read_elsewhere(s_.core.store(), *missing, [this] { is_reading_ = false; });
}

// Roles.

void stream_replica::lead() {
  // Files without a mark: the founder has lost its own before anybody had copied them.
  if (const auto& report = s_.setup.group->report_empty_start;
      report && files_->marks() == storage::file_marks{})
    s_.turns.run_eventually(report);
  leader_.emplace(s_, leader_parts{member_, *files_, *log_, *commits_, *follower_, pulls_});
  if (relay_.take_revocation()) leader_->force_entry();
  report_.on_lead();
}

void stream_replica::check_leader() {
  if (!leader_) return;
  if (!leader_->still_leads()) return stop_leading();
  if (leader_->is_drained() || now() >= handover_.drained_by()) {
    const std::optional<raft::node_id> successor = handover_.successor();
    if (leader_->is_drained()) relay_.keep_batches();
    announce_commit();
    stop_leading();
    if (successor) hand_over(*successor);
    return;
  }
  const auto later = [](nanos since, nanos span) {
    return since == nanos::max() ? since : since + span;
  };
  const nanos stalled = leader_->stalled_since();
  nanos transfer_since = sender_.held_since();
  if (transfer_since != nanos::max() && !may_need_receiver(member_)) transfer_since = nanos::max();
  const nanos give_up_at =
      std::min(std::max(later(stalled, longest_stall), leader_->awaits_followers_until()),
               later(std::max(stalled, std::min(transfer_since, patches_.held_since())),
                     longest_stall_of_transfer));
  if (now() < give_up_at) return s_.alarm.not_after(std::min(give_up_at, handover_.drained_by()));
  log::warn("{}: no quorum confirms its entries; it takes no messages until one does",
            label_of(s_.setup));
  stop_leading();
}

void stream_replica::follow_wish() {
  const bool serves =
      leader_ && !leader_->is_draining() && !handover_.successor() && !relay_.is_busy();
  if (!wish_.advance(serves ? leader_->committed_version() : 0)) return;
  handover_.request_among(member_.peers(), s_.setup.place.wish->wanted, now());
  if (handover_.successor()) s_.turns.soon();
}

void stream_replica::end_leadership() {
  handover_.end();
  const bool has_update = leader_ && leader_->has_unstaged_update();
  leader_.reset();
  if (has_update && !is_finishing_) on_change();
}

void stream_replica::stop_leading() {
  if (!leader_->is_clean() && rules_in_force.reopens_files) {
    log::info("{}: this replica has ceased to lead before a commit, and opens its files again",
              label_of(s_.setup));
    return drop_files();
  }
  end_leadership();
  gets_.on_end_of_lead();
  files_->follow();
  s_.turns.soon();
}

std::optional<api_error> stream_replica::step_down(const stream_placement& wanted) {
  raft::node_id to{};
  if (auto why = choose_successor({member_, port_, tools_}, wanted, to)) return why;
  log::info("{}: this replica hands the lead over on request", label_of(s_.setup));
  offer_.step_down();
  handover_.request(to);
  return std::nullopt;
}

raft::reluctance stream_replica::reluctance() const {
  using enum raft::reluctance;
  if (repair_.hole() > storage::hole_kind::messages) return std::max(failure_, no_state);
  if (repair_.hole() != storage::hole_kind::none || repair_.has_scrubbed_damage())
    return std::max(failure_, hole);
  if (failure_ != none) return failure_;
  // It cannot serve yet, so its leader must neither show it as current nor hand over to it.
  if (is_reopening_for_update_) return hole;
  if (room_.is_disk_full() || room_.is_at_limit()) return full_disk;
  if (is_finishing_ || tools_.is_leaving()) return leaving;
  if (tools_.lacks_cold_claim && is_tiered_stream(s_.setup.config)) return slow_disk;
  const bool has_slow_disk = pace_.is_slow(now()) || port_.stands_aside();
  return has_slow_disk || is_cut_off() || is_unfit_for_update() ? slow_disk : none;
}

bool stream_replica::is_unfit_for_update() const {
  return is_reopening_for_update_ || s_.core.awaits_resident_store()
         || (leader_ && leader_->wants_successor());
}

void stream_replica::consider_handover() {
  // A busy relay would put the drain off, and a batch could open meanwhile.
  offer_.advance(leader_ && !leader_->is_draining() && !relay_.is_busy());
  const std::vector<raft::peer_status> peers =
      member_.is_leader() ? member_.peers() : std::vector<raft::peer_status>{};
  if (is_finishing_ && !leader_ && !may_be_succeeded()) relay_.give_up();
  if (!member_.is_leader() || (leader_ && leader_->is_draining())) return;
  raft::reluctance own = reluctance();
  if (own == raft::reluctance::full_disk && files_ && !room_.is_disk_full()
      && !room_.decided().hands_over() && !tools_.is_leaving())
    own = raft::reluctance::none;
  // A successor needs synced votes from a majority, while this term needs no disk.
  if (own == raft::reluctance::slow_disk && !member_.has_log() && port_.has_sick_disk()) {
    const auto can_vote = [this](const raft::peer_status& peer) {
      return peer.is_voter && peer.is_following && port_.is_up(peer.node);
    };
    if (2 * std::ranges::count_if(peers, can_vote) <= std::ssize(member_.members().voters))
      own = raft::reluctance::none;
  }
  if (handover_.choose({peers, own, leader_.has_value(), is_whole(), is_finishing_, member_.self()},
                       now()))
    log::info("{}: this replica hands the lead to {}, since {}", label_of(s_.setup),
              tools_.name_of(*handover_.successor()),
              own == raft::reluctance::slow_disk && tools_.lacks_cold_claim
                      && is_tiered_stream(s_.setup.config)
                  ? "its server may not write to the cold store"
                  : reason_for(own, is_cut_off(), is_unfit_for_update()));
  if (leader_ && (handover_.successor() || is_finishing_ || leader_->must_reopen())) begin_drain();
  else if (handover_.successor()) hand_over(*handover_.end());
}

bool stream_replica::may_be_succeeded() const {
  if (member_.is_leader() && !fittest_peer(member_.peers(), raft::reluctance::leaving, 0))
    return false;
  return !member_.may_serve()
         && std::ranges::any_of(member_.members().voters, [this](raft::node_id voter) {
              return voter != member_.self() && port_.is_up(voter);
            });
}

void stream_replica::begin_drain() {
  // A successor that misses the relay's note takes stamps, and would share no group with the relay.
  if (s_.service.inlet().is_about_to_stamp() && !is_finishing_ && !s_.core.is_on_hold()) return;
  if (!handover_.begin_drain(relay_.is_busy() || s_.service.is_in_mid_work(), now()))
    return s_.alarm.not_after(handover_.drains_by());
  if ((handover_.successor() || !is_finishing_) && rules_in_force.relays_messages)
    relay_.begin([this] { leader_->drain(); });
  else leader_->drain();
}

void stream_replica::hand_over(raft::node_id to) {
  const bool has_begun = member_.hand_over(to);
  if (to == raft::node_id{}) return;
  if (has_begun) relay_.announce(to);
  else if (member_.is_leader() && !is_finishing_)
    log::warn("{} keeps its leader: {} cannot take over now", label_of(s_.setup),
              tools_.name_of(to));
}

void stream_replica::finish(bool is_deleted) {
  is_finishing_ = true;
  if (is_deleted) member_.disband();
  check_leader();
  if (is_deleted) {
    if (leader_) leader_->end_requests();
    drop_files();
    relay_.give_up(true);
  }
  if (leader_) return;
  gets_.withdraw();
  // Its leader must not wait for it to take over.
  member_.set_reluctance(reluctance());
  member_.advance();
}

bool stream_replica::may_flush() const {
  return follower_ && !follower_->holds_units() && member_.applied().index <= member_.storable();
}

// Reports.

std::int64_t stream_replica::consumer_count() const {
  return files_
             ? static_cast<std::int64_t>(files_->consumer_count()) - count_direct_consumers(*log_)
             : 0;
}

stream_report stream_replica::begin_report(stream_info info, const report_stream& wanted) const {
  const auto transfer = follower_ ? follower_->transfer_position() : observe::transfer_position{};
  stream_report out(std::move(info), report_.snapshot(transfer), wanted.only_busy);
  if (wanted.with_consumers && !wanted.only_busy && s_.service.consumers() == nullptr)
    out.add(report_.stored_consumers());
  return out;
}

} // namespace troupe::jetstream
