// A stream as clients see it: takes in what is published on its subjects, and runs its requests,
// consumers and sources. It stages changes and answers; its `commit_log` decides when they count.
//
// A stream with one replica serves all its life, a replica while it leads. Part of the stream's
// actor.
#pragma once

#include <exception>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/consumer/consumer_supervisor.hpp"
#include "actors/jetstream/consumer/delivery_share.hpp"
#include "actors/jetstream/requests/request_server.hpp"
#include "actors/jetstream/source/source_set.hpp"
#include "actors/jetstream/stream/held_publishers.hpp"
#include "actors/jetstream/stream/lifecycle_core.hpp"
#include "actors/jetstream/stream/publish_inlet.hpp"
#include "actors/jetstream/stream/service_pause.hpp"
#include "actors/jetstream/stream/stream_intake.hpp"
#include "actors/jetstream/stream/stream_snapshots.hpp"

namespace troupe::jetstream {

class stream_offloader;

/// The stream's files, as the service sees them.
class service_host {
public:
  /// Called before each message: brings the phase up to date.
  virtual void check_disk() = 0;
  /// Compaction has to catch up.
  virtual bool holds_publishers() const = 0;

protected:
  ~service_host() = default;
};

struct service_parts {
  stream_setup& setup;
  stream_bus& bus;
  stream_turns& turns;
  alarm_timer& alarm;
  const lifecycle_core& life;
  service_host& host;
};

class stream_service {
public:
  explicit stream_service(const service_parts& parts);
  ~stream_service();
  stream_service(const stream_service&) = delete;
  stream_service& operator=(const stream_service&) = delete;

  /// Starts consumers and sources from their stored states; again after `unload`. `log` is nullptr
  /// if they are not stored. `is_whole`: no damage has cost a consumer.
  void load(stream_core& core, commit_log& commits, storage::consumer_log* log,
            const storage::log_content& stored, bool is_whole);
  /// Before the store is replaced.
  void unload();
  /// Subscribes, and takes the API's requests.
  void open();
  /// Takes nothing more, and hands the waiting requests back. May be called repeatedly.
  void close();
  /// After `close`: forgets all that is not staged, open batches too.
  void release();

  // A change of the stream's role.

  /// If it is open, lets the clients wait from the next `close` to the next `open`. Subscriptions,
  /// pulls, batches and senders stay meanwhile.
  void pause() {
    if (is_open_) pause_.emplace(setup_, bus_);
  }
  bool is_paused() const { return pause_.has_value(); }
  /// Ends a pause that has begun, since no `open` is about to follow.
  void end_pause();
  /// Call it once the stream's pending calls are cancelled, with the reads that they awaited.
  void unblock() { blocked_ = {}; }
  /// Ends a pause that has lasted too long, and sets the alarm for that.
  void check_pause();
  /// Returns consumers and metadata as a log would have them, or nothing unless it is loaded.
  std::optional<std::vector<storage::stored_consumer>> list_entries();

  /// nullptr unless it is loaded.
  consumer_set* consumers() { return consumers_ ? &*consumers_ : nullptr; }
  void change(const stream_config& config);
  std::uint64_t uncommitted_messages() const { return waiting_messages_; }
  /// The stream ends: waiting clients hear why.
  void end_requests(bool is_deleted);
  /// The consumers take no more acks or pulls until the next `load`.
  void stop_consumers() { supervisor_.stop_all(); }
  std::vector<carried_pull> list_pulls();
  /// Lets a request wait that an earlier leader has taken.
  void resume_pull(std::string_view consumer, std::string_view reply, const pull_rest& rest);
  /// Returns the actor of a consumer that is being served, or nullptr.
  consumer_actor* find_consumer(std::string_view name) {
    return consumers_ ? supervisor_.find_actor(consumers_->find(name)) : nullptr;
  }
  /// Stages the positions of the sources and the tenant's changes, whether or not that is due.
  void save_progress();

  /// Throws what a message has thrown in the middle of a match.
  void check() const;
  /// At the end of a turn. True if it has staged a checkpoint of the sources.
  bool work();
  /// Stages the receipts and the senders' records for the publishes so far.
  void seal_receipts();
  /// After `work`, and after the write that follows it.
  void set_alarm();
  /// `taken`, `finished`: as for consumer_supervisor::on_answered.
  void on_committed(std::uint64_t taken, std::uint64_t finished);
  void send(const held_answers& answers);
  /// Tells the callers of the API among them that their outcome is not committed.
  void refuse_calls(const held_answers& answers, const api_error& why);
  /// See request_server.
  void give_back_held() { requests_.give_back_held(); }

  /// While it is loaded. `info` is of this instant.
  void take_snapshot(const begin_snapshot& order, stream_info info,
                     stream_snapshots::on_head answer);
  /// They outlast `release`.
  stream_snapshots& snapshots() { return snapshots_; }

  // A handover.

  /// An end now could break an atomic batch, or drop acks. O(consumers).
  bool is_in_mid_work() const;
  /// A handover could fail it.
  bool sends_snapshot() const { return !snapshots_.empty(); }
  std::set<std::string> consumer_filters() const;
  void give_back_waiting(const std::function<void(const published_message&)>& take) {
    intake_->give_back_waiting(take);
  }
  bool has_waiting_publishes() const { return intake_ && intake_->has_backlog(); }
  void set_awaits_successor(bool on) {
    if (intake_) intake_->set_awaits_successor(on);
  }
  staged_batches take_atomic_batches() { return intake_->atomic().take_all(); }
  std::vector<open_fast_batch> open_fast_batches() { return intake_->fast().all(); }
  void resume(const open_fast_batch& one) { intake_->fast().resume(one, read_time()); }
  void resume(staged_batches all) { intake_->atomic().resume(std::move(all), read_time()); }
  /// Published messages go there instead; nullptr ends that.
  void divert(bus_subscriptions::handler to) {
    divert_ = std::move(to);
    is_diverted_ = divert_ || is_pausing();
  }
  /// No publisher would be held back.
  bool has_room() const {
    return !life_.holds_publisher(backlog()) && !intake_->is_backlog_long()
           && !host_.holds_publishers() && !outruns_budget();
  }
  void take_diverted(const routing::message& m, const publish_stamp& stamp);
  publish_inlet& inlet() { return inlet_; }

  // A replica takes direct gets in all roles, so `close` leaves them to these calls.

  /// nullptr: it takes none, and passes those that wait to other replicas.
  void take_gets_as_follower(const stream_config* config);
  std::uint64_t newest_get() const { return requests_.newest_get(); }
  void serve_gets_as_follower(stream_core& core, commit_log& files, std::uint64_t up_to);

  // While the files do not match the memory.

  api_error failure() const;
  void on_failure();
  /// Refuses the publishes that wait for a read or for the end of a hold, and logs that.
  void refuse_waiting(const api_error& why);
  void refuse_requests() {
    refuse_waiting(failure());
    inlet_.seal();
    requests_.refuse_all(failure());
    held_.release();
  }

private:
  void subscribe();
  bool is_pausing() const { return pause_ && pause_->has_begun(); }
  void resume_clients();
  void forget_pause();
  void settle_consumer_queue();
  /// For calls in the middle of a match, where the stream cannot end.
  template <class F>
  void contain(F step);
  void take_message(const routing::message& m, const publish_stamp& stamp);
  void take_imported(const routing::message& m, const publish_stamp& stamp);
  std::optional<api_error> refusal_of(const routing::producer_ref& publisher) const;
  void take_copy(const routing::message& m);
  void trace(const routing::message& m);
  stream_backlog backlog() const { return {waiting_messages_, core_->backlog_bytes()}; }
  bool outruns_budget() const;

  /// `blocked` is set while the step's message is being read.
  void follow(const request_step& step, bool& blocked);
  void run_tenant(std::int64_t now);
  void close_tenant();
  void follow_cold_rules();
  void advance_intake(std::int64_t now);
  void run_consumers(std::int64_t now);
  std::int64_t read_time();
  reactor& home() const { return turns_.home(); }

  stream_setup& setup_;
  stream_bus& bus_;
  stream_turns& turns_;
  alarm_timer& alarm_;
  const lifecycle_core& life_;
  service_host& host_;
  publish_inlet inlet_;
  bus_subscriptions direct_gets_, source_inboxes_, leader_marker_;
  request_server requests_;
  consumer_supervisor supervisor_;

  stream_core* core_ = nullptr;
  commit_log* commits_ = nullptr;
  std::optional<stream_intake> intake_;
  std::optional<consumer_set> consumers_;
  std::unique_ptr<consumer_keeper> keeper_; // of a memory stream on a node of a cluster
  std::optional<source_set> sources_;
  std::unique_ptr<stream_tenant> tenant_;       // of few streams
  std::unique_ptr<stream_offloader> offloader_; // likewise

  std::uint64_t waiting_messages_ = 0; // staged and not committed
  held_publishers held_;
  stream_snapshots snapshots_{setup_};
  std::optional<service_pause> pause_;
  nanos consumers_regroup_at_ = nanos::max(); // see `stream_bus::present_consumer_queue`
  bus_subscriptions::handler divert_;
  bool is_open_ = false;
  bool is_diverted_ = false;               // to that handler or to the pause
  std::optional<bool> takes_gets_ = false; // as a follower; nothing: as a leader
  stream_seq announced_{};                 // the consumers may read up to here
  stream_seq sealed_{};                    // the last message as of `seal_receipts`
  std::int64_t budget_ = 0;                // for deliveries ...
  std::uint64_t budget_turn_ = 0;          // ... in this turn
  std::int64_t worked_at_ = 0;             // wall
  bool owes_sweep_ = false;                // the retention has changed ahead of the next `load`
  delivery_share share_;
  struct {
    bool intake = false, requests = false, retention = false, sources = false, tenant = false;
  } blocked_;                 // by work on another thread
  std::exception_ptr thrown_; // in contain()
};

} // namespace troupe::jetstream
