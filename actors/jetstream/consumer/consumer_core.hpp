// One consumer: which message goes to which client next, and what acks and the time change.
//
// Place in the flow: consumer_actor hands in pull requests and acks as they come, in the middle of
// a match, and calls deliver() in slices outside of one. consumer_set reports the stream's changes.
//
// Pure; arguments and results are wall times (see stream_clock.hpp). Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/ack_ledger.hpp"
#include "actors/jetstream/consumer/consumer_events.hpp"
#include "actors/jetstream/consumer/consumer_host.hpp"
#include "actors/jetstream/consumer/dead_letters.hpp"
#include "actors/jetstream/consumer/delivery_pace.hpp"
#include "actors/jetstream/consumer/delivery_step.hpp"
#include "actors/jetstream/consumer/key_order.hpp"
#include "actors/jetstream/consumer/message_cursor.hpp"
#include "actors/jetstream/consumer/pull_queue.hpp"
#include "actors/jetstream/consumer/push_window.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/consumer_info.hpp"

namespace troupe::jetstream {

/// The stored format has no higher sequences.
inline constexpr std::uint64_t highest_start = INT64_MAX;

/// Whether an ack may be meant for a consumer of the same names in another JetStream.
enum class ack_path : std::uint8_t {
  closed,  // there is no other JetStream
  near,    // there may be one, but the account has no leaf connection here
  by_leaf, // it has one: any client may work for the JetStream behind it
};

enum class ack_outcome : std::uint8_t {
  done,
  confirm,    // the client waits for an empty answer, once the change is committed
  needs_read, // nothing has changed: repeat it once another thread has read its message
};

struct delivery {
  std::string_view to, subject, reply, headers, body;
  paced_worker* worker = nullptr; // of the pull request
};

class delivery_sink {
public:
  /// False if nobody took it. Changes neither the stream nor its consumers.
  virtual bool send(const delivery& what) = 0;

protected:
  ~delivery_sink() = default;
};

class consumer_core {
public:
  static constexpr std::int64_t cost_of_message = cost_of_delivery;

  /// `log` is nullptr for a consumer that is not stored. `from.config` is not used.
  consumer_core(consumer_host& host, storage::consumer_log* log, consumer_config config,
                storage::subject_filters filters, const storage::stored_consumer& from,
                std::int64_t now);
  consumer_core(const consumer_core&) = delete;
  consumer_core& operator=(const consumer_core&) = delete;

  const std::string& name() const { return name_; }
  std::int64_t created() const { return created_; }
  const consumer_config& config() const { return config_; }
  const message_cursor& cursor() const { return cursor_; }
  /// No message waits for a delivery or an ack.
  bool is_idle() const { return undelivered() == 0 && ledger_.pending().empty(); }
  /// Returns the number of messages that wait for their delivery or their ack.
  std::uint64_t backlog() const { return undelivered() + ledger_.pending().size(); }
  bool has_ignored_options() const { return has_ignored_options_; }
  bool sends_dead_letters() const { return letters_ != nullptr; }
  /// These two are null without their options.
  const dead_letters* letters() const { return letters_.get(); }
  const key_order* order() const { return order_.get(); }
  bool has_waiting_letters() const { return letters_ && ledger_.exhausted() > 0; }
  /// Messages wait for earlier ones of their keys.
  bool holds_messages() const { return !ledger_.held().empty(); }
  /// Searches the oldest of the messages that wait for a delivery or an ack.
  storage::search_result oldest_message();
  letter_trouble take_letter_trouble(std::int64_t now) {
    return letters_->take_trouble(steady(now));
  }
  const pull_queue& pulls() const { return pulls_; }
  delivery_mark mark() const {
    return {created_, host_.activities.resets(), value(ledger_.delivered().consumer)};
  }
  stream_seq ack_floor() const { return ledger_.floor().stream; }
  bool is_stored() const { return log_ != nullptr; }
  bool is_bound() const { return bound_; }
  stream_clock& clock() const { return host_.clock; }
  consumer_info info(std::int64_t now);
  storage::stored_consumer stored() const;
  consumer_events events(std::int64_t now) const { return {host_, name_, now}; }
  /// `wake` is called when deliver() or next_deadline() may have something new to say.
  void wake_by(std::function<void()> wake) { wake_ = std::move(wake); }
  void wake() const {
    if (wake_) wake_();
  }

  // Clients.

  /// The request is passed over while `worker` waits.
  void on_pull(std::string_view reply, std::string_view body, std::int64_t now,
               const worker_ptr& worker = {});
  void resume_pull(std::string_view reply, const pull_rest& rest, std::int64_t now,
                   const worker_ptr& worker);
  /// `worker`: for the request in a `+NXT`.
  ack_outcome on_ack(std::string_view subject, std::string_view reply, std::string_view body,
                     std::int64_t now, ack_path path = ack_path::closed,
                     const worker_ptr& worker = {});
  /// Takes an ack that its worker's server has repeated, if an earlier leader has lost it. The
  /// worker has sent it at `sent_at` or later. A `+NXT` counts as a plain ack. The path of the
  /// original is unknown, so the time in the subject always has to be that of the message.
  ack_outcome on_repeated_ack(std::string_view subject, std::string_view body, std::int64_t sent_at,
                              std::int64_t now);
  /// Also the answer to a dead letter.
  void on_flow_reply(std::string_view subject, std::string_view headers, std::int64_t now,
                     std::string_view body = {});
  /// Whether a push consumer's subject has a subscriber.
  void set_bound(bool bound, std::int64_t now);

  // The API. Changes are staged in the log.

  void update(consumer_config config, std::int64_t now);
  /// Forgets all deliveries and goes on with `from`.
  void reset(stream_seq from);
  void unpin(std::string_view reason, std::int64_t now);
  void on_deleted(std::int64_t now);
  /// Logs the exact position of a watcher, if the log lacks it.
  void save_position();
  void end_requests(const status_line& why) { pulls_.end_all(why); }

  // The stream. Calls about one message come for matching subjects only.

  message_cursor& cursor() { return cursor_; }
  void count_by(std::shared_ptr<append_count> appends) { cursor_.count_by(std::move(appends)); }
  /// As message_cursor::on_append(). True if it has to hear of the next one in any case.
  bool on_append(stream_seq seq, std::string_view subject);
  /// `advise`: a pending message is reported as terminated.
  void on_remove(stream_seq seq, std::string_view subject, bool advise, std::int64_t now);
  /// As the cursor's.
  void on_settled(std::string_view subject, std::span<const stream_seq> gone);
  void on_settled_span(const storage::message_span& gone);
  void on_emptied();
  /// Drops the pending messages before `seq`.
  void on_remove_before(stream_seq seq, bool advise, std::int64_t now);
  /// Its info may count messages that are gone, until the store has settled.
  bool may_count_removed() const {
    return cursor_.may_count_removed() || ledger_.first_unacked() < host_.store.totals().first;
  }
  /// Messages that match `filter` were purged.
  void on_purged(std::string_view filter);
  /// For retention.
  bool needs(stream_seq seq, std::string_view subject) const {
    if (host_.exclusions.contains(name_, seq)) return false;
    return seq >= cursor_.position() || ledger_.is_unacked(seq)
           || (order_ && order_->is_waiting(seq, subject));
  }

  // Work.

  /// Timeouts and heartbeats. False: it has been unused for `inactive_threshold`.
  bool on_time(std::int64_t now);
  delivery_step deliver(delivery_sink& out, std::int64_t& budget, std::int64_t now);
  std::int64_t next_deadline(std::int64_t now) const;

private:
  using message = storage::pending_message;

  std::int64_t steady(std::int64_t wall) const { return host_.clock.steady(wall); }
  void drop_pending(stream_seq seq, bool advise, std::int64_t now);
  void apply_config(std::int64_t now);
  /// After the cursor is at its place.
  void apply_options();
  std::uint64_t undelivered() const {
    const std::uint64_t all = cursor_.remaining() + (order_ ? order_->waiting() : 0);
    return all - std::min(all, host_.exclusions.count(name_));
  }
  /// False if it was not unacked.
  bool forget(stream_seq seq);
  /// `termination`: its text, if a client has asked for it.
  void give_up(message m, std::optional<std::string_view> termination);
  void terminate(const message& named, std::string_view reason, std::int64_t now, bool alone);
  void on_nak(message m, std::chrono::nanoseconds delay, std::int64_t now);
  /// The next new message is delivered or passed over.
  void pass(stream_seq seq);
  void pass_excluded(stream_seq seq);
  void skip_to_end();
  delivery_step deliver_some(delivery_sink& out, std::int64_t& budget, std::int64_t now);
  void seek(stream_seq from);
  bool may_deliver(std::int64_t now) const;
  bool has_most_pending() const;
  /// Returns whether this is an ordered consumer of a replicated stream, which its client recreates
  /// at a gap.
  bool is_watcher() const;
  /// These three return nothing if the next message may follow.
  std::optional<delivery_step> deliver_next(delivery_sink& out, std::int64_t& budget,
                                            std::int64_t now);
  std::optional<delivery_step> send(const storage::message_view& m, std::uint32_t deliveries,
                                    delivery_sink& out, std::int64_t now);
  std::optional<delivery_step> on_unreadable(stream_seq seq, const error& why);
  void note_delivery(stream_seq seq, std::int64_t stored_at, std::uint32_t deliveries,
                     std::int64_t bytes, std::int64_t now);
  void pin(waiting_pull& request, std::int64_t now);
  const std::string& current_ack_prefix();
  void request_flow_control();
  void on_push_time(std::int64_t steady_now);
  std::string heartbeat() const;
  std::optional<status_line> refusal_of(const pull_request& request, std::int64_t now);
  enum class ack_verdict : std::uint8_t { own, foreign, unread, unknown };
  ack_verdict judge_ack(stream_seq seq, std::int64_t stored_at) const;
  /// Returns whether `pending` may have been delivered after a creation or a reset that followed
  /// the ack. Both make the consumer use the ack's subject again.
  bool may_be_newer_than_ack(const message& pending, const ack_subject& about,
                             std::int64_t sent_at) const;
  /// Call it before its ack subjects can recur.
  void fence_deliveries();
  /// `alone`: without the earlier messages, whatever the policy is.
  void acknowledge(stream_seq seq, std::int64_t now, bool alone = false);
  bool is_exhausted(const message& m) const;
  void redeliver(message m, std::int64_t now);
  bool is_in_use(std::int64_t steady_now);
  std::int64_t inactive_at() const;

  consumer_host& host_;
  storage::consumer_log* log_;
  storage::consumer_number number_;
  std::string name_;
  std::int64_t created_;
  consumer_config config_;
  std::function<void()> wake_;

  ack_ledger ledger_;
  message_cursor cursor_;
  pull_queue pulls_;
  push_window window_;
  delivery_pace pace_;
  std::unique_ptr<dead_letters> letters_; // these two are null without their options
  std::unique_ptr<key_order> order_;
  bool is_order_outdated_ = false; // cold messages have left it, whose sequences are unknown
  struct pinned_client {
    std::string id, group;
    std::int64_t since = 0;     // wall
    std::int64_t until = never; // steady
  } pin_;

  std::string ack_prefix_, ack_subject_;
  bool has_long_prefix_ = false;
  stream_seq untaken_{}; // nobody took its last delivery
  bool bound_ = false, naks_back_off_ = false, has_ignored_options_ = false, is_confined_ = false;
  std::int64_t sample_percent_ = 0, sample_credit_ = 0;
  // Wall times.
  std::int64_t last_delivery_, last_ack_, paused_until_ = 0;
  // Steady times, as are those of the ledger, the requests and the pace.
  std::int64_t last_use_, last_heartbeat_ = 0, last_sweep_ = 0, paced_until_ = 0;
  std::int64_t burst_ends_ = never;
  std::int64_t saves_at_ = INT64_MIN; // a watcher does not log the deliveries before this time
};

} // namespace troupe::jetstream
