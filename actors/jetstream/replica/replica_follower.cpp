#include "actors/jetstream/replica/replica_follower.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/machine_port.hpp"
#include "storage/replica/entry_applier.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t applied_bytes_per_turn = 2 << 20, applied_bytes_of_entry = 4096;
constexpr std::size_t most_unwritten_bytes = 32 << 20;
/// Without a log the entries behind a checkpoint stay in memory, and a checkpoint costs no sync.
constexpr std::size_t checkpoint_in_memory_after_bytes = 2 << 20;
/// The node's log copies the entries that no checkpoint covers when it retires their part.
/// They take their space twice meanwhile.
std::size_t checkpoint_after_bytes(const storage_meter& node) {
  constexpr std::int64_t least = 256 << 10, most = 32 << 20;
  return static_cast<std::size_t>(node.volume ? std::clamp(node.volume->room() / 16, least, most)
                                              : most);
}

} // namespace

replica_follower::replica_follower(follower_parts parts, storage::hole_kind hole,
                                   std::optional<transfer_receiver> paused)
    : p_(std::move(parts)),
      listener_{[this](const storage::message_view& m) { p_.core.on_followed(m); },
                [this](std::string_view id, stream_seq seq, std::int64_t time) {
                  p_.core.add_id(id, seq, time);
                }},
      transfer_(std::move(paused)), checkpointed_(p_.member.applied()), hole_(hole) {
  if (hole_ >= storage::hole_kind::consumers) p_.files.pass_over_consumers();
  const replica_checkpoint stored = decode_checkpoint(p_.member.checkpoint_state());
  const storage::file_marks marks = p_.files.marks();
  compares_after_ = stored.compares_after;
  has_begun_transfer_ = p_.member.needs_transfer() || p_.member.is_in_doubt();
  if (p_.member.needs_transfer()) return;
  const raft::log_position newest = newest_mark(marks);
  if (newest.index > p_.member.last().index) {
    p_.member.stand_in(newest,
                       encode_checkpoint({marks, newest.index, storage::digest_of(p_.core.store()),
                                          p_.files.cold_mark()},
                                         p_.member.level()));
  } else {
    p_.member.note_committed(newest);
  }
}

bool replica_follower::is_consistent() const {
  return !p_.member.is_receiving() && !p_.member.stands_in()
         && p_.member.applied().index >= newest_mark(p_.files.marks()).index;
}

bool replica_follower::is_behind_disk() const { return p_.core.unwritten() > most_unwritten_bytes; }

result<void> replica_follower::advance(raft::log_index republished) {
  raft::group_member& member = p_.member;
  const bool copies =
      member.needs_transfer() || (hole_ >= storage::hole_kind::consumers && !member.is_leader());
  if (!copies) transfer_.reset();
  if (auto ok = copies ? receive() : apply_entries(republished); !ok) return ok;
  tidy();
  return {};
}

void replica_follower::tidy() {
  const std::int64_t now = read_clock(p_.core.clock(), p_.turns.home());
  if (*is_reading_to_tidy_) return;
  if (const auto missing = p_.core.tidy(now)) await_read(*missing, is_reading_to_tidy_);
  else p_.alarm.not_after(p_.core.tidy_due(), now);
}

void replica_follower::await_read(stream_seq missing, const std::shared_ptr<bool>& flag) {
  *flag = true;
  p_.turns.read_elsewhere(p_.core.store(), missing, [flag] { *flag = false; });
}

result<void> replica_follower::apply_entries(raft::log_index republished) {
  for (std::size_t bytes = 0; !is_behind_disk() && !*is_reading_;) {
    if (bytes >= applied_bytes_per_turn) {
      p_.turns.next_turn();
      break;
    }
    const raft::log_entry* entry = p_.member.next_command();
    advance_drafts();
    if (entry == nullptr) break;
    const std::string_view body = entry->body ? std::string_view(*entry->body) : std::string_view();
    const bool compares = !has_hole() && entry->at.index > compares_after_;
    if (entry->at.index > republished)
      listener_.before_message = [this](const storage::message_view& m) {
        p_.core.republish_followed(m, republishes_);
      };
    const auto missing = p_.files.apply(entry->at, body, compares, listener_);
    listener_.before_message = nullptr;
    if (!missing)
      return error{missing.error().code, "entry " + std::to_string(value(entry->at.index))
                                             + " cannot be applied: " + missing.error().context};
    if (*missing) {
      await_read(**missing, is_reading_);
      break;
    }
    bytes += body.size() + applied_bytes_of_entry;
    on_entry(body.size());
    p_.member.pop_command();
    p_.core.note_removals();
  }
  advance_drafts();
  return {};
}

void replica_follower::advance_drafts() {
  drafts_.advance(p_.turns.home().now());
  p_.alarm.not_after(drafts_.next_due());
}

std::uint64_t replica_follower::take_synced_unit() {
  p_.commits.sync();
  std::optional<commit_unit> unit = p_.commits.take_unit(p_.turns.home().now());
  if (!unit) return 0;
  const std::uint64_t number = unit->number;
  hold(std::move(*unit));
  return number;
}

void replica_follower::on_proposed(raft::log_index index, entry_size size) {
  on_entry(size.bytes);
  drafts_.on_proposed(index, size, p_.turns.home().now());
}

void replica_follower::on_entry(std::size_t bytes) {
  has_erasure_ = p_.files.take_erasure() || has_erasure_;
  defer(bytes);
  // After a kill, the newest mark in the files tells which entries are committed.
  const storage::file_marks marks = p_.files.marks();
  if (marks.consumers.index > marks.messages.index) p_.commits.want_log();
  p_.commits.touch_log(p_.turns.home().now());
  unsynced_bytes_ += bytes;
  const std::size_t most = p_.member.has_log() ? checkpoint_after_bytes(p_.core.usage().server())
                                               : checkpoint_in_memory_after_bytes;
  if (unsynced_bytes_ > most) p_.commits.sync();
}

// The lag of the files.

void replica_follower::set_urgent(bool is_urgent) {
  is_urgent_ = is_urgent || has_erasure_ || has_hole() || !p_.member.has_log()
               || p_.member.needs_transfer() || (p_.disk.volume && p_.disk.volume->is_short());
  write_delay_ = p_.disk.deferral.write_delay(
      is_urgent_ ? 0 : p_.disk.writers.load(std::memory_order_relaxed));
  drafts_.set_urgent(is_urgent_ || !is_consistent());
  if (is_urgent_ && deferral_.bytes() > 0) deferral_.end();
  deferral_.on_time(p_.turns.home().now());
  apply_lag();
}

void replica_follower::defer(std::size_t bytes) {
  if (has_erasure_) set_urgent(true);
  if (is_urgent_) return end_deferral();
  std::int64_t budget = p_.disk.deferral.max_bytes;
  // The log cannot free the space of these entries.
  if (p_.disk.volume) budget = std::min(budget, p_.disk.volume->room() / 64);
  deferral_.on_entry(static_cast<std::int64_t>(bytes),
                     budget - p_.disk.deferred.load(std::memory_order_relaxed),
                     p_.turns.home().now());
  apply_lag();
}

void replica_follower::end_deferral() {
  deferral_.end();
  apply_lag();
}

void replica_follower::apply_lag() {
  deferred_.set(static_cast<std::uint64_t>(deferral_.bytes()));
  p_.commits.set_lag({write_delay_, deferral_.until()});
}

// Transfers.

void replica_follower::on_note(raft::node_id from, replica_note note) {
  if (!transfer_ || from != transfer_->leader()) return;
  if (const auto* piece = std::get_if<note_piece>(&note)) {
    auto whole = transfer_->on_piece(*piece);
    if (!whole) return;
    note = std::move(*whole);
  }
  // A new leader may not have applied all that this replica has.
  const auto* head = std::get_if<head_note>(&note);
  if (head != nullptr && head->at.index < p_.member.applied().index) return;
  transfer_->on_note(std::move(note));
}

result<void> replica_follower::receive() {
  raft::group_member& member = p_.member;
  if (transfer_ && transfer_->is_installed()) return {};
  if (is_blocked_ && member.is_receiving()) {
    transfer_.reset(); // a new one also brings the removals among the messages that it has
    return {};
  }
  if (transfer_ && transfer_->leader() != member.leader()) transfer_.reset();
  // Only a whole leader sends a head. Until then a replica with a hole may be needed to lead.
  if (!member.is_receiving() && (member.needs_transfer() || (transfer_ && transfer_->has_head()))) {
    member.begin_receiving();
    return {};
  }
  if (member.leader() == raft::node_id{}) return {};
  if (!transfer_) {
    log::info("{}: this replica is behind the log, and copies what it lacks", p_.label);
    transfer_.emplace(member.leader(), random_seed());
    is_first_transfer_ = !has_begun_transfer_;
  }
  if (*is_reading_ || is_behind_disk() || awaits_empty_files()) return {};
  return apply_transfer();
}

result<storage::search_result> replica_follower::advance_transfer() {
  using outcome = storage::search_result::outcome;
  if (!transfer_->has_head()) return storage::search_result{};
  has_begun_transfer_ = true;
  const head_note& head = transfer_->head();
  const raft::log_index own =
      std::max({compares_after_, newest_mark(p_.files.marks()).index, p_.files.cold_mark()});
  const bool is_behind =
      !has_hole()
      && (head.at.index == head.log_end || (is_first_transfer_ && head.at.index >= own));
  const auto found = transfer_->compare(p_.core.store(), is_behind);
  if (!found) return found.error();
  if (const auto at = found->needs_read) return storage::search_result{outcome::needs_read, *at};
  if (found->difference.empty()) return transfer_->advance(p_.files, listener_);
  p_.member.on_fork(found->difference);
  return storage::search_result{outcome::more};
}

result<void> replica_follower::apply_transfer() {
  using outcome = storage::search_result::outcome;
  const auto step = advance_transfer();
  if (!step)
    return error{step.error().code, "a transfer cannot be applied: " + step.error().context};
  p_.core.note_removals();
  const bool awaits_cold = transfer_->awaited_cold().has_value();
  if (!std::exchange(has_synced_for_cold_, awaits_cold) && awaits_cold) p_.commits.sync();
  if (step->what == outcome::found) {
    p_.commits.sync();
  } else if (step->what == outcome::more) {
    p_.turns.next_turn();
  } else if (step->what == outcome::needs_read) {
    await_read(step->sequence, is_reading_);
  } else {
    if (const auto request = transfer_->take_request(p_.core.store(), p_.turns.home().now()))
      p_.member.send_note(transfer_->leader(), encode_note(*request, p_.member.level()));
    p_.alarm.not_after(transfer_->next_due());
  }
  return {};
}

std::optional<transfer_receiver> replica_follower::take_transfer() {
  if (p_.commits.next_due() == nanos::min()) p_.turns.next_turn();
  else if (p_.commits.is_idle()) return std::exchange(transfer_, std::nullopt);
  return std::nullopt;
}

std::optional<stream_seq> replica_follower::end_hole(raft::log_index anticipated) {
  if (const auto missing = p_.files.declare_whole(p_.member.applied())) return missing;
  compares_after_ = std::max(compares_after_, anticipated);
  hole_ = storage::hole_kind::none;
  owes_checkpoint_ = true;
  p_.commits.sync();
  return std::nullopt;
}

// Writing.

void replica_follower::hold(commit_unit unit) {
  const raft::group_member& member = p_.member;
  std::optional<durable_state> state;
  if (unit.number == p_.commits.synced() || !rules_in_force.syncs_before_checkpoint) {
    unsynced_bytes_ = 0;
    deferral_.on_sync();
    apply_lag();
    if (transfer_ && transfer_->is_installed())
      state = {transfer_->head().at, p_.files.marks(), p_.files.take_erasure(), true};
    else if (is_consistent() && !has_hole())
      state = {member.applied(), p_.files.marks(), std::exchange(has_erasure_, false), false};
  }
  if (state) state->digest = storage::digest_of(p_.core.store());
  if (state) state->cold_mark = p_.files.cold_mark();
  // A transfer brings committed changes only.
  const bool waits = !member.is_receiving() && rules_in_force.holds_units;
  units_.add(std::move(unit), waits ? member.applied().index : raft::log_index{}, state);
}

bool replica_follower::on_written(const commit_unit& unit) {
  drafts_.on_written(unit.number, unit.messages && unit.messages->adopts_draft());
  const std::optional<durable_state> state = units_.on_written(unit.number);
  if (!state) return true;
  if (p_.commits.is_log_full()) {
    has_erasure_ = has_erasure_ || state->has_erasure;
    return !state->ends_transfer;
  }
  if (!state->ends_transfer) {
    if (!p_.member.is_receiving()
        && (state->at != checkpointed_ || state->has_erasure || owes_checkpoint_))
      p_.member.checkpoint(
          state->at,
          encode_checkpoint({state->marks, compares_after_, state->digest, state->cold_mark},
                            p_.member.level()),
          state->has_erasure);
    if (std::exchange(owes_checkpoint_, false)) p_.member.promise_checkpoint();
  } else if (transfer_ && transfer_->is_installed()) {
    compares_after_ = transfer_->log_end();
    const std::string stored = encode_checkpoint(
        {state->marks, compares_after_, state->digest, state->cold_mark}, p_.member.level());
    if (p_.member.install(state->at, transfer_->head().members, stored)) {
      hole_ = storage::hole_kind::none;
      owes_checkpoint_ = false;
      has_copied_ = true;
      if (state->has_erasure) p_.member.checkpoint(state->at, stored, true);
      log::info("{}: this replica has copied the stream up to message {}", p_.label,
                value(transfer_->head().last));
    }
    transfer_.reset();
  }
  checkpointed_ = state->at;
  return true;
}

} // namespace troupe::jetstream
