// The consumers of one stream: tells them of the store's changes, and applies interest and
// work-queue retention, by which a message goes once no consumer needs it.
//
// Pure. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/consumer_core.hpp"
#include "actors/jetstream/consumer/filter_groups.hpp"
#include "actors/jetstream/consumer/interest_sweep.hpp"
#include "actors/jetstream/consumer/redrive_receipts.hpp"
#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/reactor/restart_budget.hpp"

namespace troupe::jetstream {

/// Carries consumers: hears when one begins, gets another configuration, and is about to end.
class consumer_listener {
public:
  virtual void on_added(consumer_core& consumer) = 0;
  virtual void on_updated(consumer_core& consumer) = 0;
  virtual void on_removed(consumer_core& consumer) = 0;
  /// The answer to this consumer's creation takes more turns; nullptr: it is given now.
  virtual void on_answer_delayed(consumer_core*) {}

protected:
  ~consumer_listener() = default;
};

/// Hears of the changes of durable consumers' configurations.
class durable_watcher {
public:
  /// It was created, updated or removed.
  virtual void on_changed(const std::string& name) = 0;
  /// Before a creation or an update.
  virtual std::optional<api_error> check_room() const = 0;

protected:
  ~durable_watcher() = default;
};

/// A consumer that is kept, but not served.
struct offline_consumer {
  storage::stored_consumer stored;
  std::string reason;
};

struct consumer_failures {
  restart_budget restarts{5, std::chrono::minutes(1)};
  std::string last_error;
};

class consumer_set final : private storage::store_observer {
public:
  template <class T>
  using by_name = std::map<std::string, T, std::less<>>;

  /// `log` is nullptr for a stream in memory.
  consumer_set(stream_core& stream, storage::consumer_log* log, consumer_settings settings,
               stream_port& port, consumer_listener& listener);
  ~consumer_set() override;
  consumer_set(const consumer_set&) = delete;
  consumer_set& operator=(const consumer_set&) = delete;

  const stream_core& stream() const { return stream_; }
  const consumer_settings& settings() const { return host_.settings; }
  const by_name<consumer_core>& all() const { return consumers_; }
  const by_name<offline_consumer>& offline() const { return offline_; }
  const by_name<consumer_failures>& failures() const { return failures_; }
  move_tracker& moves() { return host_.moves; }
  consumer_core* find(std::string_view name);
  /// Without the direct ones, which serve mirrors and sources.
  std::size_t public_count() const { return consumers_.size() - direct_ + offline_.size(); }
  std::size_t limitable_count() const { return limitable_; }
  std::size_t count_owned_by(std::string_view owner) const;
  /// At least the consumers that may take a subject of these filters, some of them twice. No
  /// filters stand for all subjects.
  std::vector<const consumer_core*> colliding(const std::vector<std::string>& filters);
  std::vector<const consumer_core*> takers_of(std::string_view subject);
  std::uint64_t wanted_messages() const { return by_filter_.wanted(); }
  std::vector<storage::stored_consumer> stored(bool with_direct = false) const;
  /// Eight characters that no consumer has as its name.
  std::string unused_name();

  /// The time of the store's next changes, for advisories.
  void set_time(std::int64_t now) { now_ = now; }
  void set_committed(stream_seq last) { host_.committed = last; }

  void watch(durable_watcher* watcher) { watcher_ = watcher; }
  const durable_watcher* watcher() const { return watcher_; }

  /// For a replicated stream, before `load`: with all entries of its log.
  void keep_activities(const storage::log_content& stored) {
    host_.activities = activity_log(log_, stored, stream_.store().totals().last);
  }
  /// The same for any stream.
  void load_redrives(const storage::log_content& stored) {
    receipts_.load(stored.metadata);
    host_.exclusions.load(stored, host_.store);
  }
  redrive_receipts& receipts() { return receipts_; }
  job_exclusions& exclusions() { return host_.exclusions; }
  /// Serves a consumer from its stored state. One with the number 0 is not in the log.
  void load(const storage::stored_consumer& from);
  /// Serves a consumer whose position is lost, from the first message that its policy allows.
  void restore(const std::string& name, const std::string& config, std::int64_t created);
  /// `config` is checked. `first`: where it begins.
  /// `filters`: those of `config`, if they are indexed already.
  consumer_core& create(const std::string& name, consumer_config config, stream_seq first,
                        std::optional<storage::subject_filters> filters = std::nullopt);
  void update(consumer_core& consumer, consumer_config config);
  /// After loading, and after an update of the stream: adjusts each `num_replicas`.
  void fit_to_stream();
  void reset(consumer_core& consumer, stream_seq from);
  /// False if there is none of that name.
  bool remove(std::string_view name);
  /// False: this consumer has spent its budget of restarts.
  bool count_failure(const consumer_core& consumer, std::string why, restart_budget::nanos now);
  /// After a failure: builds the consumer anew from its state, or takes it offline for a reason.
  void restart(consumer_core& consumer, std::string_view offline_reason);
  /// The stream ends: waiting clients hear why.
  void end_requests(const status_line& why);
  /// Logs the exact positions of watchers, for a successor.
  void save_positions();

  /// Takes one step towards an exact info. It is done once the consumer is ready, and counts no
  /// message before `front` that is gone.
  storage::step_result make_exact(consumer_core& consumer, stream_seq front);
  void delay_answer(consumer_core* created) { listener_.on_answer_delayed(created); }

  /// Removals are no terminations while this is set.
  void set_purging(bool purging) { purging_ = purging; }
  /// The purge has ended and is settled: consumers move to the first message that is left.
  void on_purged(std::string_view filter);

  /// Interest may have ended for any message that matches the filter: clean() looks at them.
  void sweep(std::string_view filter = any_tail);
  /// Begins the sweep after an update of the stream's retention. Without consumers it has to
  /// precede a reopening, since a stream that is loaded without any keeps its messages.
  void on_new_retention();
  /// A bounded part of the removals that retention has left, and of the counts of loaded consumers.
  request_step clean();

private:
  consumer_core& add(consumer_config&& config, const storage::stored_consumer& from,
                     std::optional<storage::subject_filters> filters = std::nullopt);
  void erase(consumer_core& consumer);
  void count_owner(const consumer_config& config);
  void uncount_owner(const consumer_config& config);
  void note_change(const consumer_core& consumer);
  void release(stream_seq seq);
  void sweep_subjects_of(const consumer_core& consumer);
  request_step retain();
  /// False if the message has to be read first.
  bool remove_if_unneeded(stream_seq seq);

  void on_append(stream_seq seq, std::string_view subject) override;
  void on_remove(stream_seq seq, std::string_view subject) override;
  void before_remove_before(stream_seq seq) override;
  std::size_t on_settled(std::string_view subject, std::span<const stream_seq> gone) override;
  std::size_t on_settled_span(std::string_view subject, const storage::message_span& gone) override;
  /// Calls `tell` for the consumers of the subject, and returns the steps.
  std::size_t tell_settled(std::string_view subject, const auto& tell);
  void on_emptied() override;

  stream_core& stream_;
  storage::consumer_log* log_;
  consumer_listener& listener_;
  durable_watcher* watcher_ = nullptr;
  consumer_host host_;
  redrive_receipts receipts_{log_};
  by_name<consumer_core> consumers_;
  by_name<offline_consumer> offline_;
  by_name<consumer_failures> failures_; // until the consumer is removed
  filter_groups by_filter_;
  std::size_t direct_ = 0, limitable_ = 0;
  by_name<std::size_t> owned_; // by owner
  std::int64_t now_ = 0;
  bool purging_ = false;

  std::deque<std::string> unready_; // names
  std::deque<stream_seq> released_; // their subjects are on the disk only
  std::optional<interest_sweep> sweep_;
  std::string sweep_filter_; // of the next sweep; empty if none is due
  stream_seq sweep_end_{};   // of the stream, when the latest one was asked for
  std::string subject_;      // scratch
};

} // namespace troupe::jetstream
