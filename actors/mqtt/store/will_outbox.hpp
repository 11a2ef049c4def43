// The wills that are being published. Each is a record until its output has left, so a new leader
// publishes it again. Its client is not admitted before that record is gone. Pure.
//
// A retained will is committed first, so a deposed leader writes none. It is routed once
// `$MQTT_rmsgs` has it, or a new subscriber could miss both copies. By its message id that stream
// drops a repetition that comes behind the client's return.
//
// A will is dropped if that stream refuses it by its `will_condition`. The will of a silent holder
// is also dropped if the store has seen a message on its topic since it was due.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/mqtt/store/store_state.hpp"
#include "protocol/mqtt/will_condition.hpp"

namespace troupe::mqtt {

/// The answer of `$MQTT_rmsgs`. A will that it refuses for another reason is routed too.
enum class will_verdict : uint8_t { current, superseded };

class will_outbox {
public:
  static constexpr int64_t repeat_ms = 1000;
  /// Without an answer of `$MQTT_rmsgs`: then it is routed ahead; then it is given up.
  static constexpr unsigned patient_repeats = 5, most_repeats = 600;

  explicit will_outbox(store_state& state) : s_(state) {}

  /// Publishes the will. Without a condition in its headers, it is due now.
  void publish(const message_parts& will, const session_record& of,
               std::shared_ptr<const will_topics::topic> topic);
  /// Of a record that is loaded.
  void resume(stream_seq seq, const message_record& will, std::string_view client_id,
              will_progress progress);
  /// The stream has taken or refused it. Only queues.
  void on_answer(stream_seq number, will_verdict verdict) {
    answers_.emplace_back(number, verdict);
  }
  bool has_will_of(std::string_view client_id) const { return client_ids_.contains(client_id); }

  /// Returns the client ids whose last will has ended.
  std::vector<std::string> advance(stream_seq committed, step_budget& budget);
  /// The store ends in order: removes the records of those that have left.
  void flush(stream_seq committed);
  int64_t next_due_ms() const;

private:
  struct open_will {
    std::string subject, headers, body, client_id, user{};
    reader_number origin = 0;
    will_progress progress{};
    will_condition condition{};                        // `headers` lack it
    std::shared_ptr<const will_topics::topic> topic{}; // only of a silent holder
    stream_seq record_at{};
    unsigned repeats = 0;
    bool awaits_stream = false, is_routed = false;
    message_parts parts() const { return {subject, headers, body}; }
    bool has_newer_message() const { return topic && topic->message_ms > condition.due_ms; }
  };

  void enter(open_will one);
  void write(open_will& one);
  void enqueue(open_will& one);
  void send_live(open_will& one);
  void retain(stream_seq number, step_budget& budget);
  void end_retaining(stream_seq number, will_verdict verdict);
  void report_superseded(const open_will& one);

  store_state& s_;
  std::map<stream_seq, open_will> open_; // by number: the first record that this leader had of it
  std::multiset<std::string, std::less<>> client_ids_;
  std::deque<stream_seq> uncommitted_;
  std::deque<std::pair<stream_seq, will_verdict>> answers_;
  std::deque<std::pair<int64_t, stream_seq>> repeats_;
  bool has_more_ = false;
};

} // namespace troupe::mqtt
