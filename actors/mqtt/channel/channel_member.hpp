// A connection's part in its channel: its standing with the store, and its queue of steps. The
// channel owns it, so it outlives the connection until the store has heard all. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "actors/mqtt/channel/go_session_move.hpp"
#include "actors/mqtt/channel/reply_table.hpp"
#include "actors/mqtt/channel/step_queue.hpp"
#include "protocol/mqtt/will_condition.hpp"

namespace troupe::mqtt {

/// Who hears the outcome of an operation.
enum class awaited_by : uint8_t {
  step,
  group_copy,
  receipt,
  renewal,
  own_message,
  move,
  denial,
  hold,
  will
};

class channel_member final : private move_target {
public:
  channel_member(account_channel& channel, member_id id, member_client& client);
  ~channel_member();

  // -- for the connection

  account_channel& channel() const { return channel_; }
  /// `on_attached` follows, perhaps from within this call.
  void attach(attach_op request);
  /// The store has a session for it.
  bool is_kept() const { return standing_ == standing::kept; }
  /// The store publishes its will.
  bool stores_will() const { return stores_will_; }
  bool has_unsent_will() const { return request_ && request_->op.will && request_->number == 0; }
  /// Counts the messages that have come from nats-server's streams.
  uint64_t move_progress() const;
  void acknowledge(uint64_t serial, bool is_receipt);
  void keep(const message_parts& retained, uint8_t qos);
  /// The store has yet to send a message of `keep`.
  bool awaits_own() const { return open_keeps_ > 0 || has_more_first_; }
  /// Its client may not read that delivery.
  void decline(uint64_t serial, bool is_subscribed);
  /// Keeps the level.
  void set_terms(feed_terms terms);
  /// Sets `own_only`, and `awaits_own` until the store has that.
  void hold_feed();
  void set_level(feed_level level);
  /// All that is in flight comes again.
  void ask_for_repetition();
  /// The reply subject for a request whose answer is to get this topic and correlation data.
  std::string inbox_for(std::string_view response, std::string_view correlation);
  /// The connection closes, and must not use the member after `leave`. A will for `steps` may
  /// follow `part`. `lease` is kept until all its messages are routed.
  void part();
  /// Before such a will: it is dropped if the store has admitted a later connection.
  void check_own_will();
  void leave(bool was_accepted, bool keeps_will, uint32_t expiry_s, std::shared_ptr<void> lease);

  // -- for its steps

  member_id id() const { return id_; }
  member_client* client() const { return client_; }
  bool has_client() const { return client_ != nullptr; }
  bool is_attaching() const { return request_ != nullptr; }
  /// True: wait, the store has yet to answer.
  bool ask_for_session();
  /// False: the store needs none.
  bool submit_detach();
  void route(const routed_publish& message);
  /// A retained message is not stored. The client is closed once it can begin again.
  void note_gap();
  /// Returns the condition for a write of its will at this moment. Only after `part`.
  will_condition own_will_condition() const;
  void note_retained_in_memory() { has_retained_in_memory_ = true; }

  // -- for the channel

  void on_outcome(awaited_by who, uint64_t serial, reason code);
  void on_answer(attach_answer answer);
  void on_delivery(const stored_delivery& what);
  /// `confirmed`: the last operation that the store has.
  void on_welcome(uint64_t confirmed);
  void on_store_found();
  bool on_response(uint64_t number, const routing::message& m);
  /// The store has forgotten the channel.
  void on_reset(bool has_published_wills);
  /// True: it wants ticks.
  bool advance();
  bool is_done() const { return has_left_ && steps.empty(); }

  step_queue steps;
  int64_t since_us = 0; // Unix time of its CONNECT
  uint64_t id_hash = 0; // 0: other nodes cannot take it over
  bool is_touched = false;

private:
  enum class standing : uint8_t { loose, kept, refused };
  struct open_request {
    attach_op op;
    bool has_will = false;                  // also if a DISCONNECT has withdrawn it
    uint64_t number = 0;                    // 0: it is not submitted
    std::optional<attach_outcome> answer{}; // while a move runs
    std::shared_ptr<go_session_move> move{};
    std::function<void(bool)> once_committed{};
    uint32_t open_operations = 0;
    bool is_whole = true, may_move = false;
  };

  // move_target
  void add_filter(const stored_filter& filter) override;
  void add_message(const message_parts& message, uint8_t qos) override;
  void add_unreleased(const message_parts& message, packet_id id) override;
  void once_committed(std::function<void(bool)> then) override;
  void on_moved(attach_outcome what) override;

  bool submit_request();
  void end_request(attach_outcome outcome);
  void publish_unstored_will();
  void drop_request();

  account_channel& channel_;
  member_client* client_;
  const member_id id_;
  std::unique_ptr<open_request> request_;
  std::unique_ptr<reply_table> replies_;
  std::shared_ptr<void> lease_;
  feed_terms feed_;
  nanos gap_at_ = nanos::max(), parted_at_{};
  uint32_t open_keeps_ = 0, expiry_s_ = 0;
  standing standing_ = standing::loose;
  bool stores_will_ = false, keeps_will_ = false;
  bool is_new_ = false, was_accepted_ = false; // its session; its client
  bool has_more_first_ = false, has_left_ = false, has_retained_in_memory_ = false;
};

} // namespace troupe::mqtt
