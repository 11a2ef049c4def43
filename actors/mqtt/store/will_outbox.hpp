// The wills that are being published. Each is a record until its output has left, and a retained
// one until `$MQTT_rmsgs` has confirmed it, so a new leader publishes it again. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/mqtt/store/store_state.hpp"

namespace troupe::mqtt {

class will_outbox {
public:
  static constexpr int64_t repeat_ms = 1000;
  static constexpr unsigned most_repeats = 600;

  explicit will_outbox(store_state& state) : s_(state) {}

  void publish(const message_parts& will, const session_record& of);
  /// Of a record that is loaded.
  void resume(stream_seq seq, const message_parts& will, std::string_view client_id,
              bool is_routed);
  /// The stream has taken or refused it.
  void on_retained(stream_seq seq);
  void repeat(step_budget& budget);
  /// Discards the records of those that have left with their commit.
  void forget(stream_seq committed);
  /// The store ends in order: its successor need only retain those that have left.
  void mark_routed(stream_seq committed);
  int64_t next_due_ms() const { return repeats_.empty() ? INT64_MAX : repeats_.front().first; }

private:
  struct retained_will {
    std::string subject, headers, body, client_id;
    std::string live_headers;
    unsigned repeats = 0;
  };

  /// Returns nullptr unless it is retained.
  retained_will* enter(stream_seq seq, const message_parts& will, std::string_view client_id,
                       std::string_view user);
  void send_live(const message_parts& will);

  store_state& s_;
  std::map<stream_seq, retained_will> unconfirmed_;
  std::deque<std::pair<int64_t, stream_seq>> repeats_;
};

} // namespace troupe::mqtt
