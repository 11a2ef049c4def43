// Brings the opened files of a replica up to date, by the group's entries or by a transfer, and
// tells the group how far they are durable.
//
// Part of `stream_replica`; lives as long as the files are open.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/replica/deferral_core.hpp"
#include "actors/jetstream/replica/draft_keeper.hpp"
#include "actors/jetstream/replica/held_units.hpp"
#include "actors/jetstream/replica/transfer_receiver.hpp"
#include "actors/jetstream/space/space_meter.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/observe/replication_snapshot.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

struct follower_parts {
  std::string label;
  raft::group_member& member;
  stream_core& core;
  storage::replica_files& files;
  commit_core& commits;
  stream_turns& turns;
  alarm_timer& alarm;
  space_meter& disk; // of the node
  std::uint64_t max_backlog;
};

class replica_follower {
public:
  /// With a hole, which no segment shows any more, it neither compares digests nor writes
  /// checkpoints. `paused` is the result of take_transfer() before the files were opened again.
  replica_follower(follower_parts parts, storage::hole_kind hole,
                   std::optional<transfer_receiver> paused);

  /// A bounded part of the entries or of the transfer. `io_failed`: the files differ from the
  /// leader's. After any error they must not be written. The messages of the entries behind
  /// `republished` go to `take_republishes`.
  result<void> advance(raft::log_index republished);
  held_answers take_republishes() { return std::exchange(republishes_, {}); }
  void on_note(raft::node_id from, replica_note note);
  /// The files have just the entries that the member counts as applied.
  bool is_consistent() const;
  observe::transfer_position transfer_position() const {
    if (!transfer_ || !transfer_->has_head()) return {};
    return {value(transfer_->next()), value(transfer_->head().last)};
  }
  /// The node has no room for a transfer.
  void set_blocked(bool is_blocked) { is_blocked_ = is_blocked; }
  /// Counts an entry that the leader has taken from the files, and proposed.
  void on_proposed(raft::log_index index, entry_size size);
  /// Lets drafts begin and end, at the end of an entry.
  void advance_drafts();

  /// Sets the lag of the files, at the start of a turn. `is_urgent`: they must not lag.
  void set_urgent(bool is_urgent);
  /// Lets the files be synced within a second.
  void end_deferral();
  bool is_deferring() const { return deferral_.bytes() > 0; }
  /// Returns how long the files wait for more entries before they are written.
  nanos write_delay() const { return write_delay_; }

  void hold(commit_unit unit);
  std::optional<commit_unit> take_writable() { return units_.take(p_.member.storable()); }
  bool holds_units() const { return !units_.is_empty(); }
  /// False: a transfer has found no room, and the files have to be opened again.
  bool on_written(const commit_unit& unit);

  // Repairs. A transfer ends a hole too.

  bool has_hole() const { return hole_ != storage::hole_kind::none; }
  /// A transfer is ready to begin, and must not build on these segments.
  bool awaits_empty_files() const {
    return hole_ == storage::hole_kind::all && p_.member.is_receiving() && transfer_
           && transfer_->has_head();
  }
  /// Returns the entry that the cold part has to reach before a transfer goes on.
  std::optional<raft::log_index> awaited_cold() const {
    return transfer_ && has_synced_for_cold_ ? transfer_->awaited_cold() : std::nullopt;
  }
  /// Returns that transfer once the files have all that it has staged, so that they can be closed.
  std::optional<transfer_receiver> take_transfer();
  /// While it `is_consistent`. The repair may have anticipated the entries up to that one.
  /// Returns the store's miss.
  [[nodiscard]] std::optional<stream_seq> end_hole(raft::log_index anticipated);
  bool owes_checkpoint() const { return owes_checkpoint_; }
  bool has_copied() const { return has_copied_; }

private:
  result<void> apply_entries(raft::log_index republished);
  result<void> receive();
  result<void> apply_transfer();
  result<storage::search_result> advance_transfer();
  bool is_behind_disk() const;
  void tidy();
  /// Sets the flag until another thread has fetched what the store has missed.
  void await_read(stream_seq missing, const std::shared_ptr<bool>& flag);
  void on_entry(std::size_t bytes);
  std::uint64_t take_synced_unit();
  void defer(std::size_t bytes);
  void apply_lag();

  follower_parts p_;
  storage::apply_listener listener_;
  held_answers republishes_;
  held_units units_;
  draft_keeper drafts_{{p_.member, p_.core, p_.turns, p_.disk, p_.max_backlog,
                        [this] { return take_synced_unit(); }}};
  deferral_core deferral_{p_.disk.deferral.max_time};
  space_meter::part deferred_{p_.disk.deferred};
  nanos write_delay_ = deferral_limits::min_write_delay;
  std::optional<transfer_receiver> transfer_;
  raft::log_index compares_after_{};
  /// No transfer or repair before the present one has anticipated entries beyond `compares_after_`.
  bool is_first_transfer_ = false, has_begun_transfer_ = false;
  raft::log_position checkpointed_;
  std::size_t unsynced_bytes_ = 0;
  storage::hole_kind hole_;
  bool has_erasure_ = false, owes_checkpoint_ = false, has_copied_ = false;
  bool is_blocked_ = false, is_urgent_ = false, has_synced_for_cold_ = false;
  std::shared_ptr<bool> is_reading_ = std::make_shared<bool>(false); // for an entry or a transfer
  std::shared_ptr<bool> is_reading_to_tidy_ = std::make_shared<bool>(false);
};

/// The later of the two.
inline raft::log_position newest_mark(const storage::file_marks& marks) {
  return marks.messages.index > marks.consumers.index ? marks.messages : marks.consumers;
}

} // namespace troupe::jetstream
