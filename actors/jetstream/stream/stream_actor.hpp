// One stream: takes in what is published on its subjects, has it written, confirms it, and runs its
// requests, consumers and sources.
//
// Place in the flow: the shard delivers a message into the middle of a match; stream_intake checks
// it and the store encodes it there. At the end of the turn the commit thread gets one unit with
// all of them. When that is done, the PubAcks go out in order and the consumers deliver.
//
// Lives on a reactor chosen by the hash of account and name. Supervised by the manager.
#pragma once

#include <caf/typed_event_based_actor.hpp>

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/consumer/consumer_supervisor.hpp"
#include "actors/jetstream/consumer/delivery_share.hpp"
#include "actors/jetstream/requests/request_server.hpp"
#include "actors/jetstream/source/source_set.hpp"
#include "actors/jetstream/space/stream_upkeep.hpp"
#include "actors/jetstream/stream/lifecycle_core.hpp"
#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/jetstream/stream/stream_intake.hpp"
#include "actors/jetstream/stream/stream_report.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::jetstream {

/// "Stream 'account > name'", for the log.
std::string label_of(const stream_setup& stream);

class stream_actor final : public pinned<stream_handle::base> {
public:
  stream_actor(caf::actor_config& cfg, stream_setup setup, stream_files files);

  const char* name() const override { return "stream"; }

  /// Subscribes. On its reactor, or before anybody drives that.
  void open();

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  void start_parts();
  void subscribe();
  void stop_serving();
  void release_files();
  void change(const stream_config& config);
  stream_info describe();
  caf::result<stream_snapshot_ptr> report(bool with_consumers);
  void advance_reports();
  caf::typed_response_promise<stream_info_ptr> describe_once_known();
  /// An update that adds a source is confirmed once the checkpoint names that source.
  void deliver_infos();

  /// For calls in the middle of a match, where the stream cannot end.
  void take(void (stream_actor::*how)(const routing::message&), const routing::message& m);
  void take_message(const routing::message& m);
  void take_copy(const routing::message& m);
  stream_backlog backlog() const { return {waiting_messages_, core_->unwritten()}; }
  void hold_publisher(const routing::producer_ref& who);
  void release_publishers();

  void work();
  void work_sound();
  /// `blocked` is set while the step's message is being read.
  void follow(const request_step& step, bool& blocked);
  void advance_intake(std::int64_t now);
  void advance_sources(std::int64_t now);
  void run_consumers(std::int64_t now);
  void write();
  void on_written(const commit_unit& unit, const result<void>& how);
  void after_commit();
  void send_answers(const held_answers& answers);
  void compact();

  void check_disk();
  void report_disk();
  api_error failure() const;
  void on_failure(const error& why);
  void work_broken();
  void on_reopened(result<stream_files>& files);
  void finish_if_done();
  bool is_in_memory() const { return setup_.store.kind == storage::medium::memory; }

  stream_setup setup_;
  stream_turns turns_;
  alarm_timer alarm_;
  stream_bus bus_;
  bus_subscriptions subjects_, direct_gets_, source_inboxes_;
  request_server requests_;
  consumer_supervisor supervisor_;
  lifecycle_core life_;

  // These end before the stream answers `finish_stream`.
  std::optional<stream_core> core_;
  std::optional<stream_intake> intake_;
  // These are made anew when the files are opened again.
  std::unique_ptr<storage::consumer_log> log_;
  std::optional<commit_core> commits_;
  std::optional<stream_upkeep> upkeep_;
  std::optional<consumer_set> consumers_;
  std::optional<source_set> sources_;
  std::shared_ptr<write_lane> lane_;
  unsigned generation_ = 0; // of the opened files; work on earlier ones is ignored

  std::uint64_t waiting_messages_ = 0; // staged and not committed
  std::vector<routing::producer_ref> held_;
  stream_seq announced_{};        // the consumers know that it is committed
  std::int64_t budget_ = 0;       // for deliveries ...
  std::uint64_t budget_turn_ = 0; // ... in this turn
  delivery_share share_;
  struct {
    bool intake = false, requests = false, retention = false, sources = false;
  } blocked_;                 // by work on another thread
  std::exception_ptr thrown_; // in take()
  std::vector<caf::typed_response_promise<stream_info_ptr>> awaiting_info_;
  std::uint64_t checkpoint_unit_ = 0;       // the last unit with a checkpoint of the sources
  std::optional<std::uint64_t> info_after_; // the unit that the infos wait for
  std::vector<std::pair<stream_report, caf::typed_response_promise<stream_snapshot_ptr>>> reports_;
  std::uint64_t report_turn_ = 0; // the last that has advanced one
  std::optional<caf::typed_response_promise<caf::unit_t>> finishing_;
};

} // namespace troupe::jetstream
