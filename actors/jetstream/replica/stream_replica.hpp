// One replica of a stream: a member of the stream's Raft group that follows, or leads and serves.
//
//   following -> leading    its first entry is committed, and it has applied all before
//   leading   -> following  deposed, handed over or stalled; with staged changes that are not
//                           committed it drops its files, and the actor opens them again
//
// It votes and acks in all states, also without files. Part of the stream's actor.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "actors/jetstream/handover/handover_core.hpp"
#include "actors/jetstream/handover/lead_offer.hpp"
#include "actors/jetstream/handover/message_relay.hpp"
#include "actors/jetstream/repair/patch_server.hpp"
#include "actors/jetstream/repair/replica_repair.hpp"
#include "actors/jetstream/replica/follower_gets.hpp"
#include "actors/jetstream/replica/replica_leader.hpp"
#include "actors/jetstream/replica/replica_room.hpp"
#include "actors/jetstream/replica/slice_gate.hpp"
#include "actors/jetstream/replica/transfer_sender.hpp"
#include "actors/jetstream/replica/wish_follower.hpp"
#include "actors/jetstream/report/replica_report.hpp"

namespace troupe::jetstream {

class stream_replica final : public stream_role {
public:
  explicit stream_replica(const replica_parts& parts);
  ~stream_replica() override;
  stream_replica(const stream_replica&) = delete;
  stream_replica& operator=(const stream_replica&) = delete;

  /// The files are written in batches and synced later; until then the node's log has the changes.
  commit_core::policy commit_policy() const override;
  bool logs_consumers() const override { return true; }
  void use_files(const role_files& files) override;
  bool has_files() const override { return files_.has_value(); }
  /// Another replica is to lead until `use_files`.
  void on_failure(bool lacks_space) override;
  bool give_up_files() override;
  void on_log_result(raft::log_result& what) override { member_.take(what); }
  /// A replica that waited behind long compactions would be missed at the next election.
  reopening plan_reopening() const override { return {s_.setup.tools->readers, repair_.order()}; }
  void on_reopened(const error* failure) override;
  retired_ids replace_store(opened_store next, storage::hole_kind hole) override;
  bool is_log_full() const override { return is_log_full_; }
  bool is_quorum_full() const override { return room_.decided().is_quorum_full(); }

  void on_change() override;
  void begin_turn() override;
  bool may_write() const override { return follower_.has_value(); }
  void write(std::optional<commit_unit> due) override;
  void end_turn() override;
  void on_written(const commit_unit& unit) override;

  /// A leader first hands over, or at least tries to commit what it has staged.
  void finish(bool is_deleted) override;
  bool has_finished() const override {
    return !leader_ && !relay_.holds_messages()
           && (!files_ || !has_unsynced_entries() || is_log_full_);
  }
  /// No disk work waits for the node's log.
  bool may_flush() const override;
  unfiled_state unfiled() const override { return {std::nullopt, member_.unlogged_commands()}; }

  std::int64_t consumer_count() const override;
  stream_report begin_report(stream_info info, const report_stream& wanted) const override;

private:
  std::optional<commit_unit> take_writable();
  void choose_syncs();
  bool has_unsynced_entries() const { return member_.storable() < member_.writable(); }
  void read_notes();
  void on_note(raft::node_id from, replica_note note);
  void follow();
  bool is_whole() const { return follower_ && !follower_->has_hole(); }
  void check_files();
  void serve_gets();
  void answer_patches();
  void read_for_peer(std::optional<stream_seq> missing);
  raft::reluctance reluctance() const;
  bool is_cut_off() const { return tools_.cut_off->contains(s_.setup.account->name()); }
  /// Returns whether an update has ended paging, and this replica is not ready to serve without.
  bool is_unfit_for_update() const;
  void consider_handover();
  /// Its handover has not failed yet, and another voter runs.
  bool may_be_succeeded() const;
  void begin_drain();
  void hand_over(raft::node_id to);
  void end_leadership();
  void lead();
  void check_leader();
  void follow_wish();
  void stop_leading();
  void drop_files();
  result<void> catch_up();
  void announce_commit();
  void admit_slices();
  void answer_transfers();
  std::optional<api_error> step_down(const stream_placement& wanted);
  nanos now() const { return s_.turns.home().now(); }

  replica_parts s_;
  const cluster_tools& tools_;
  raft::raft_port& port_;
  raft::group_member member_;
  raft::log_index republished_{};    // by this or an earlier leader
  raft::log_index synced_through_{}; // no laziness before its commit
  nanos syncs_until_{};
  waiting_pulls pulls_;
  slice_gate slices_{member_.budgets()};
  transfer_sender sender_;
  patch_server patches_;
  message_relay relay_{s_, member_, port_};
  follower_gets gets_{s_, member_, port_};
  disk_pace pace_;
  replica_room room_{s_, member_, port_};
  // These while it has files; a follower only if they have no flaws.
  storage::consumer_log* log_ = nullptr;
  commit_core* commits_ = nullptr;
  std::optional<storage::replica_files> files_;
  std::optional<replica_follower> follower_;
  std::optional<replica_leader> leader_;

  replica_report report_;
  replica_repair repair_;
  wish_follower wish_{s_.setup, member_, port_, repair_};
  handover_core handover_{value(s_.setup.group->id)};
  lead_offer offer_{s_, member_, handover_};
  bool is_finishing_ = false, is_log_full_ = false;
  bool is_reopening_for_update_ = false;              // until it has caught up again
  raft::reluctance failure_ = raft::reluctance::none; // of a write
  bool is_reading_ = false;                           // for a peer
};

} // namespace troupe::jetstream
