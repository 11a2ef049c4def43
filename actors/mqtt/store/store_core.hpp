// The session store of one account: takes parcels, copies and questions, and answers them once
// their effects are committed.
//
// Pure, over the stream's store and a port. It changes the stream only in `work` and `flush`, and
// the caller commits all changes of one call together.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/mqtt/store/session_feed.hpp"
#include "actors/mqtt/store/share_watch.hpp"
#include "actors/mqtt/store/store_inquiry.hpp"
#include "actors/mqtt/store/store_loader.hpp"
#include "protocol/jetstream/pub_ack.hpp"

namespace troupe::mqtt {

struct store_turn {
  int64_t unix_ns = 0;
  stream_seq committed{};
  int64_t max_payload = 1 << 20;
  uint32_t longest_absence_s = never_expires;
  bool takes_deliveries = true;      // the stream has room for more output
  bool is_reading = false;           // the last `store_step::missing` is still being read
  bool may_expire = true;            // the clock is trusted
  uint64_t share_bytes = UINT64_MAX; // of a session
  /// If set, a shortage of it ends sessions, and `share_bytes` bounds only withheld messages.
  std::optional<store_room> room{};
};

struct store_step {
  bool has_more = false;
  std::optional<stream_seq> missing{}; // another thread is to read that record
};

class store_core {
public:
  /// Then a channel counts as dead: its sessions are detached, and their wills published.
  static constexpr uint32_t longest_silence_s = 30;

  /// `life` differs from that of all stores before, and is not 0.
  store_core(storage::stream_store& store, store_port& port, std::string_view domain,
             uint64_t life);

  // These only queue, so they may be called within a match.
  void on_parcel(std::string_view bytes);
  /// A message on `$MQTT.msgs.>`; `message.subject` is what follows that prefix.
  void on_copy(const message_parts& message, std::string_view reply);
  void on_inquiry(std::string_view bytes, std::string_view reply);
  void on_will_answer(stream_seq will, will_verdict verdict) {
    table_.wills().on_answer(will, verdict);
  }

  store_step work(const store_turn& turn);
  /// The last call: stages the changes that could wait.
  void flush(stream_seq committed = {});
  /// True once after each change of the stream.
  bool take_changed() { return s_.log.take_changed(); }
  int64_t next_due_ms() const;
  /// Nothing while it loads.
  std::optional<observe::mqtt_store_figures> figures() const;

private:
  static constexpr size_t most_waiting_bytes = size_t{128} << 20, most_channels = 65'536;

  enum class input_kind : uint8_t { parcel, copy, inquiry };
  struct input {
    input_kind kind = input_kind::parcel;
    std::string bytes, reply;
  };

  bool queue(input_kind kind, std::string bytes, std::string_view reply);
  void take_inputs(step_budget& budget);
  void take_parcel(parcel in, step_budget& budget);
  void take_hello(const parcel& in);
  void take_operations(channel_peer& peer, parcel in, step_budget& budget);
  void take_copy(const input& in);
  void tell(parcel_kind kind, channel_id to, uint64_t greeting);
  void drop_greeting(channel_peer& peer);
  void give_up(channel_peer& peer);
  void count_silence();
  void detach_lost(step_budget& budget);

  void end_turn();

  store_state s_;
  session_table table_{s_};
  session_feed feed_{s_};
  share_watch shares_{s_, table_};
  std::unique_ptr<store_loader> loader_;
  pub_ack_writer acks_;
  std::deque<input> inputs_;
  std::vector<channel_id> lost_;
  size_t waiting_bytes_ = 0, joining_bytes_ = 0;
  int64_t tick_ms_ = 0;
};

} // namespace troupe::mqtt
