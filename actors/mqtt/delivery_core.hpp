// Sends messages to an MQTT client, within its window, its packet size and its topic aliases.
// A message that finds the window full waits, and counts as backlog. Pure, over the session's port.
//
// Stored deliveries share the window with live ones. The store repeats them after each greeting;
// their serials tell which of them this connection has had.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/mqtt/delivery_window.hpp"
#include "actors/mqtt/session_context.hpp"
#include "actors/mqtt/subscription_set.hpp"

namespace troupe::mqtt {

/// In each direction.
inline constexpr uint16_t most_topic_aliases = 64;

class delivery_core {
public:
  explicit delivery_core(const session_context& context) : context_(context) {}

  /// Takes the client's limits from the properties of its CONNECT.
  void limit(const properties& connect);
  feed_terms terms_for_store() const;
  /// After a reload.
  void follow_terms(nanos now);

  /// The bytes that `m` has added to the backlog; 0: it is left out.
  size_t deliver(const routing::message& m, delivery_terms& terms, nanos now);
  void deliver_retained(const message_parts& message, uint8_t qos, uint32_t subscription_id,
                        nanos now);
  /// False: the store has used that serial before, as after a restore.
  bool deliver_stored(const stored_delivery& what, const subscription_set& subscriptions,
                      nanos now);
  /// Sends the PUBREL of a delivery that another server has made.
  void release_foreign(packet_id id, nanos now);
  /// Live messages wait from `hold` to `end_hold`.
  void hold();
  void end_hold(nanos now);

  /// PUBACK, PUBREC or PUBCOMP.
  flaw on_ack(packet_type type, const ack_packet& ack, nanos now);
  void on_receipt_stored(uint64_t serial, nanos now);

  nanos deadline() const { return resend_at_; }
  /// Repeats what a client of 3.1.1 has not acknowledged within `ack_wait`.
  void on_deadline(nanos now);

  bool awaits_acks() const { return window_ != nullptr; }
  /// Nothing waits for the socket or the window.
  bool is_drained() const {
    return !context_.port.is_blocked() && !(window_ && window_->queued_bytes() > 0);
  }
  size_t queued_bytes() const {
    return (window_ ? window_->queued_bytes() : 0) + (held_ ? held_->bytes : 0);
  }
  /// All that the client has taken off its backlog. While most of that is queued, bytes on the
  /// socket do not count: repetitions and answers to pings would hide a window that is stuck.
  int64_t progress(int64_t socket_bytes, size_t outbox_bytes);
  void clear() {
    window_.reset();
    held_.reset();
  }

private:
  struct held_messages {
    std::deque<delivery> all;
    size_t bytes = 0;
  };

  delivery_window& window();
  bool has_room() const;
  bool is_expired(const message_view& message) const;
  /// Nothing: it is left out. May change `how.retain`, and sets `owner` to nullptr for a new
  /// payload.
  std::optional<message_view> view_of(const message_parts& message, std::string_view reply,
                                      delivery& how, buffer*& owner, bool by_import = false);
  publish_head head_of(const message_view& message, const delivery& how);
  /// Returns the bytes that it has added to the backlog; 0: it is too large.
  size_t offer(const message_view& message, delivery&& how, buffer* owner, nanos now);
  void on_repetition(const stored_delivery& what, const subscription_set& subscriptions);
  std::optional<message_view> view_of(const stored_delivery& what,
                                      const subscription_set& subscriptions, delivery& how,
                                      buffer*& owner);
  void use_alias(publish_head& head);
  void begin(publish_head& head, const message_view& message, delivery&& how, nanos now);
  void begin_released(uint64_t serial, packet_id id, nanos now);
  void write(publish_head head, std::string_view payload, buffer* owner);
  void send_pubrel(packet_id id, reason code = reason::success) const;
  void send_queued(nanos now);
  void finish_stored(uint64_t serial) const;

  const session_context& context_;
  std::unique_ptr<delivery_window> window_; // only while it is not empty
  std::unique_ptr<held_messages> held_;
  std::unique_ptr<std::map<std::string, uint16_t, std::less<>>> aliases_;
  nanos resend_at_ = nanos::max();
  uint64_t serial_ = 0, last_stored_ = 0;
  int64_t progress_ = 0;
  int64_t socket_bytes_ = 0, dequeued_bytes_ = 0; // at the last `progress`, and since
  uint32_t max_packet_bytes_ = max_varint;
  uint16_t receive_maximum_ = UINT16_MAX;
  uint16_t alias_maximum_ = 0;
};

} // namespace troupe::mqtt
