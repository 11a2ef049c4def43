// When a stream's staged changes are written and synced, and which answers may leave afterwards.
//
// Messages are written at the end of each turn. Deliveries and plain acks are written a little
// later and synced within a second, since their loss only repeats a delivery; a double ack or a
// change of a consumer is as durable as a message before it is answered.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/commit/commit_thread.hpp"
#include "storage/consumer_log.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class commit_core final : public commit_log {
public:
  struct policy {
    nanos sync_interval{};        // zero: before each answer
    bool answers_at_once = false; // persist_mode async
    /// Fewer staged bytes wait for the write of the consumer log. For files that no answer awaits.
    std::uint64_t gathers_bytes = 0;
  };

  /// How far the files of a replica may lag behind the node's log.
  struct lag {
    nanos write_delay = std::chrono::milliseconds{50};
    /// Only `sync` and `flush` bring a sync before this time. The consumer log is not even written
    /// until then, unless `want_log` asks for it.
    nanos sync_from = nanos::min();
  };

  /// `log` is nullptr for a stream in memory.
  commit_core(storage::stream_store& store, storage::consumer_log* log, policy how)
      : store_(store), log_(log), policy_(how), committed_(store.totals().last),
        taken_through_(committed_) {}

  held_answers& after_messages() override { return after_messages_.open(); }
  held_answers& after_consumers() override { return after_consumers_.open(); }
  void touch_log(nanos now) override;
  void touch_readers(nanos now) override;
  void tie_log() override { is_log_tied_ = true; }
  void set_policy(policy how) { policy_ = how; }
  /// For a policy that gathers bytes.
  void set_lag(lag allowed) { lag_ = allowed; }
  /// The next write that `touch_log` has asked for includes the consumer log.
  void want_log() { is_log_wanted_ = true; }
  /// The next unit writes and syncs everything.
  void sync() { sync_at_ = nanos::min(); }
  /// The next unit is the last: it writes and syncs everything.
  void flush();
  /// The next unit frees the space that a quiet stream does not need.
  void shrink();

  /// At the end of a turn: the disk work that is due.
  std::optional<commit_unit> take_unit(nanos now);
  /// Units end in their order.
  void on_committed(const commit_unit& unit, nanos now);
  /// The answers that may leave now.
  held_answers take_ready() { return std::exchange(ready_, {}); }
  /// Confirmations of changes that the consumer log did not store.
  held_answers take_refused() { return std::exchange(refused_, {}); }
  /// After a failure: the answers that waited for messages. The others are refused.
  held_answers give_up();

  stream_seq committed() const override { return committed_; }
  bool holds_output() const override { return false; }
  bool takes_deliveries() const override { return true; }
  /// The numbers of the last units.
  std::uint64_t taken() const { return taken_; }
  std::uint64_t finished() const { return finished_; }
  bool is_idle() const { return finished_ == taken_; }
  /// The last unit that has written and synced all that was staged in both files.
  std::uint64_t synced() const { return synced_; }
  bool is_log_full() const override { return is_log_full_; }
  nanos next_due() const;

private:
  /// While the store fills a draft, only `sync` and `flush` bring a unit.
  bool awaits_draft() const { return store_.is_drafting() && sync_at_ != nanos::min(); }
  bool gathers(nanos now) const;
  nanos sync_due() const;
  std::shared_ptr<storage::consumer_job> take_log_job(bool syncs, bool is_deferred);
  void count_job(commit_unit& unit, bool is_awaited);
  void release(held_answers answers);

  storage::stream_store& store_;
  nanos extent_at_ = nanos::min(); // needs no timer: a rest or a sync follows each job
  storage::consumer_log* log_;
  policy policy_;
  lag lag_;
  answers_by_job after_messages_, after_consumers_;
  held_answers ready_, refused_;
  bool is_log_full_ = false;
  stream_seq committed_, taken_through_;
  std::uint64_t taken_ = 0, finished_ = 0, synced_ = 0;
  std::uint64_t taken_bytes_ = 0; // of messages, in unfinished units
  bool is_log_tied_ = false, is_log_wanted_ = false, shrinks_log_ = false;
  nanos log_at_ = nanos::max(), sync_at_ = nanos::max(), rest_at_ = nanos::max(),
        retry_at_ = nanos::max();
};

} // namespace troupe::jetstream
