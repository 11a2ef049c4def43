// One stream, or one replica of it: has its files written, compacted and opened again, and lets
// `stream_service` serve clients from them.
//
// Place in the flow: the shard delivers a message into the middle of a match; stream_intake checks
// it and the store encodes it there. At the end of the turn the commit thread gets one unit with
// all of them. When that is done, the PubAcks go out in order and the consumers deliver. Its
// `stream_role` decides when the service runs and when a unit may be written.
//
// A stream that gains or loses its group is *suspended*: it drops its role and its files, the
// manager converts the files, and the stream resumes in the other role.
//
// Lives on a reactor chosen by the hash of account and name. Supervised by the manager.
#pragma once

#include <caf/typed_event_based_actor.hpp>

#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/space/stream_upkeep.hpp"
#include "actors/jetstream/stream/lifecycle_core.hpp"
#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/jetstream/stream/stream_report.hpp"
#include "actors/jetstream/stream/stream_role.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::jetstream {

struct unit_written {
  commit_unit unit;
  result<void> how;
};
struct compaction_ended {
  std::shared_ptr<storage::compaction> copy;
  result<void> how;
};
struct files_reopened {
  result<stream_files> files;
};
struct file_outcome {
  std::variant<unit_written, compaction_ended, files_reopened> what;
};

/// The setup and the files with which a suspended stream goes on.
struct resume_stream {
  stream_setup setup;
  stream_files files;
};

class stream_actor final : public pinned<stream_handle::base>, private role_host {
public:
  stream_actor(caf::actor_config& cfg, stream_setup setup, stream_files files);
  ~stream_actor() override;

  const char* name() const override { return "stream"; }
  std::string fault_label() const;
  void describe_load(observe::actor_facts& facts) override;
  void inject_failure() { fail(std::make_exception_ptr(injected_failure())); }

  /// Subscribes, or joins its group. On its reactor, or before anybody drives that.
  void open();

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  void start_parts();
  void change(const change_stream& what);
  void on_resume(resume_stream& next);
  bool is_finishing() const { return finishing_ || suspending_; }
  void finish(bool is_deleted);
  void finish_files(bool is_deleted);
  void finish_if_done();
  void after_message();
  void suspend();
  void drop_role();
  void release_files();
  void free_elsewhere(retired_ids ids);

  stream_info describe();
  /// For the next report: lists and monitoring pages do not wait for the disk.
  void fetch_first_time();
  caf::result<stream_snapshot_ptr> report(const report_stream& wanted);
  void advance_reports();
  caf::typed_response_promise<stream_info_ptr> describe_once_known();
  /// An update that adds a source is confirmed once the checkpoint names that source.
  void deliver_infos();

  caf::typed_response_promise<snapshot_head_ptr> take_snapshot(const begin_snapshot& order);
  void check_snapshots();
  /// Reads a message that a snapshot could not read, so that the store notes its damage. The
  /// snapshot tries that too, but cannot wait for a page.
  void look_for_damage(stream_seq seq, unsigned attempts = 8);

  void work();
  void fail(const std::exception_ptr& why);
  void check_role_files();
  void write();
  void submit(commit_unit unit) override;
  void take(const unit_written& what);
  void on_written(const commit_unit& unit, const result<void>& how);
  void check_clock();
  /// Has the files opened again, as soon as the role lets go of them.
  void give_up_files();
  void advance_upkeep();
  void compact();
  void take(const compaction_ended& what);
  bool work_on_files(stream_turns::call work, stream_turns::call then) override;
  bool may_write() const;

  void check_disk() override;
  bool holds_publishers() const override { return upkeep_->holds_publishers(); }
  bool is_own_disk_full() const;
  void report_disk();
  void on_failure(const error& why);
  void reopen_if_due();
  void take(files_reopened& what);
  bool is_in_memory() const { return setup_.store.kind == storage::medium::memory; }

  stream_setup setup_;
  stream_turns turns_;
  alarm_timer alarm_;
  stream_bus bus_;
  lifecycle_core life_;
  stream_service service_;
  std::unique_ptr<stream_observer> observer_ = setup_.make_observer(setup_);

  // These end before the stream answers `finish_stream`.
  std::optional<stream_core> core_;
  std::unique_ptr<stream_role> role_; // from `open` on, unless it is suspended
  // These are made anew when the files are opened again.
  std::unique_ptr<storage::consumer_log> log_;
  storage::hole_kind noted_hole_;
  std::optional<commit_core> commits_;
  std::optional<stream_upkeep> upkeep_;
  std::shared_ptr<write_lane> lane_;
  std::uint64_t units_under_way_ = 0;               // at the commit thread
  clock_trust watched_trust_ = clock_trust::system; // a turn follows its end

  std::vector<caf::typed_response_promise<stream_info_ptr>> awaiting_info_;
  std::optional<std::uint64_t> info_after_; // the unit that the infos wait for
  std::vector<std::pair<stream_report, caf::typed_response_promise<stream_snapshot_ptr>>> reports_;
  std::uint64_t report_turn_ = 0; // the last that has advanced one
  bool fetches_first_time_ = false;
  unfiled_state_ptr unfiled_; // while it is suspended
  std::optional<caf::typed_response_promise<unfiled_state_ptr>> suspending_;
  std::optional<caf::typed_response_promise<order_done>> finishing_;
};

} // namespace troupe::jetstream
