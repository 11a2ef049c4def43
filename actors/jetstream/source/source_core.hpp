// Follows one origin of a stream, as its mirror or as one of its sources: asks for a consumer
// there, copies what it delivers, and asks again after a gap or a refusal.
//
// Ten silent seconds may also be a large message on a slow line. The source then sends a probe,
// whose answer queues behind the deliveries, and gives the consumer up only if it comes first.
//
// Flow control is answered after the commit, so a work queue gives up a message only when its copy
// is safe. A delivery that the stream cannot store waits in a backlog, with all that follow it. The
// answer to flow control waits too, which stops the origin after one window.
//
// If the origin has a new history, a source copies its messages. A mirror keeps its origin's
// sequences, so it stops for as long as the origin disagrees with it.
//
// Pure; times are steady ones (see stream_clock.hpp).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/commit/held_answers.hpp"
#include "actors/jetstream/source/source_host.hpp"
#include "actors/jetstream/source/source_progress.hpp"
#include "actors/jetstream/stream/due_work.hpp"
#include "actors/jetstream/stream/message_backlog.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_info.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::jetstream {

class source_core {
public:
  source_core(source_host& host, stream_source config, bool is_mirror);

  const stream_source& config() const { return config_; }
  /// Takes the start of an updated configuration with the same key. It applies only while the
  /// source has no position. A message that is unfit for the stream is fetched again.
  void on_update(const stream_source& config);
  /// Returns what the checkpoint keeps, with the last message that it has copied or passed.
  const source_state& state() const { return progress_.state; }
  /// Takes all of `saved` but its key and its start.
  void resume_at(const source_state& saved);
  /// While it has no position, it leaves out the origin's messages before this wall time. 0: none.
  std::int64_t start_time() const { return start_time_; }
  void set_start_time(std::int64_t time) { start_time_ = time; }
  /// The sequence in this stream of the last message that it has stored.
  stream_seq newest_copy() const { return newest_copy_; }
  /// Where it expects the API's answer or the deliveries; empty between two attempts.
  const std::string& inbox() const { return inbox_; }
  /// Where it expects the answer to a probe; empty while none is under way.
  const std::string& probe_inbox() const { return probe_inbox_; }
  bool is_copying() const { return phase_ == phase::copying; }
  /// It has been near the end of its origin.
  bool has_caught_up() const { return caught_up_; }
  /// Returns whether its origin has accepted a consumer of its present name.
  bool has_consumer() const { return is_durable_.has_value(); }
  /// Returns whether its origin removes the messages that it confirms.
  bool consumes_origin() const { return is_durable_.value_or(false); }
  /// Returns the subject that deletes a consumer of its origin, without the consumer's name.
  std::string deletion_subject() const { return api_subject("DELETE"); }
  stream_source_info info(std::int64_t now) const;

  /// `m` came to the inbox, with the subject that it has in the origin. `out` is published after
  /// the commit.
  void on_message(const published_message& m, std::int64_t now, held_answers& out);
  /// Any answer, also "no responders", came to `probe_inbox`.
  void on_probe_answered(std::int64_t now) { retry(error_, now); }
  bool has_backlog() const { return !backlog_.empty(); }
  /// Stores deliveries of the backlog until the stream refuses one or the budget is spent. Returns
  /// the message that has to be in memory before the next call.
  std::optional<stream_seq> drain_backlog(std::int64_t now, step_budget& budget, held_answers& out);
  /// Drops the backlog and the consumer, and asks again after a pause.
  void drop_backlog(std::int64_t now);
  std::int64_t next_deadline() const {
    return phase_ == phase::pausing && has_backlog() ? never : deadline_;
  }
  void on_time(std::int64_t now);
  /// Ends it for good: a work queue must not keep messages for it. With a successor, its consumer
  /// stays until that has one, which may be the same.
  void end(bool has_successor);
  /// The name of its consumer depends on whether another source has the same origin.
  void on_siblings_changed();

private:
  /// `halted`, for good: an earlier version stored a configuration that makes no valid request.
  enum class phase : std::uint8_t { pausing, asking, copying, halted };

  /// A request of flow control, and the number of deliveries that it follows.
  struct flow_request {
    std::string reply;
    std::uint64_t after = 0;
  };

  std::string api_subject(const std::string& call) const;
  bool has_siblings() const;
  /// `key`: empty for the only source of its origin.
  std::string name_for(const std::string& key) const;
  /// Returns the consumer that it had before an edit or a change of name; empty unless there is
  /// exactly one.
  std::string replaced_consumer();
  /// Made at its first use, since a stream may begin thousands of sources at once.
  const std::string& consumer_name();
  /// Returns the subject that deletes its consumer; empty if it has no durable one of its own.
  std::string deletion_request();
  void take_mirror_position();
  void choose_start(consumer_config& c) const;
  consumer_config wanted_consumer();
  bool may_ask(std::int64_t now);
  void ask(std::int64_t now);
  void probe();
  void on_answer(const published_message& m, std::int64_t now);
  void note_consumer(bool is_durable);
  void on_new_identity();
  void report_new_history(std::string text);
  /// Acts on the verdict of the history check. Returns whether the consumer can go on.
  bool follow_history(std::int64_t now);
  void stop_mirror(std::int64_t now);
  void on_status(const published_message& m, std::int64_t now, held_answers& out);
  void on_heartbeat(const published_message& m, std::string_view stalled_on, std::int64_t now);
  void answer_flow_control(held_answers& out);
  void on_delivery(const published_message& m, const ack_subject& about, std::int64_t now,
                   held_answers& out);
  /// Ends the consumer behind a message that no room would let in. The deliveries that follow it
  /// would take the host's memory from the other sources for good.
  void keep_only_refused(std::int64_t now);
  /// Copies or passes a delivery. It has to be repeated after `refused` and `needs_read`.
  publish_result take(const published_message& m, const ack_subject& about, std::int64_t now,
                      held_answers& out);
  publish_result copy(const published_message& m, const ack_subject& about, std::int64_t wall,
                      held_answers& out);
  api_error setup_error(std::string_view why) const;
  void retry(std::optional<api_error> why, std::int64_t now);

  source_host& host_;
  stream_source config_;
  bool is_mirror_;
  std::vector<subject_transform> transforms_;
  source_progress progress_;
  std::int64_t start_time_ = 0;
  stream_seq newest_copy_{};
  bool is_named_by_key_;
  std::string consumer_name_;
  std::optional<bool> is_durable_; // of the last consumer with that name

  phase phase_ = phase::pausing;
  std::int64_t deadline_ = 0, last_heard_ = 0;
  std::chrono::nanoseconds patience_{}; // with a silent consumer
  std::string inbox_, deliver_subject_, probe_inbox_;
  notice request_; // the last one for a consumer
  unsigned failures_ = 0;
  bool origin_is_old_ = false;    // it does not know `sourcing`, which came with nats-server 2.14
  bool asks_by_sequence_ = false; // a start by time has led beyond the position
  bool caught_up_ = false;
  std::optional<api_error> error_;

  /// The present consumer's deliveries that have arrived, and those that were copied or passed.
  std::uint64_t received_ = 0, taken_ = 0;
  std::uint64_t last_received_ = 0, last_taken_ = 0; // their sequences in the origin
  std::uint64_t undelivered_ = 0, lag_ = 0;
  message_backlog backlog_;
  std::optional<api_error> refusal_; // of the first message of the backlog
  bool is_cut_off_ = false;          // the host's limit has ended the last consumer
  flow_request flow_;                // unanswered, unless its reply is empty
  std::string stalled_on_; // the request of flow control that the last heartbeats have named
  unsigned stalled_beats_ = 0;

  std::uint64_t new_histories_ = 0;
  std::string last_new_history_; // its description
  bool suspects_origin_ = false; // a mirror's origin has a new identity, or has stopped it
  bool is_stopped_ = false;      // a mirror whose origin disagrees with it
};

} // namespace troupe::jetstream
