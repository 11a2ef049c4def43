// Sends messages to an MQTT client, within its window, its packet size and its topic aliases.
// A message that finds the window full waits, and counts as backlog. Pure, over the session's port.
#pragma once

#include <map>
#include <memory>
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

  /// The bytes that `m` has added to the backlog; 0: it is left out.
  size_t deliver(const routing::message& m, std::string_view topic, delivery_terms& terms,
                 nanos now);
  /// PUBACK, PUBREC or PUBCOMP.
  flaw on_ack(packet_type type, const ack_packet& ack, nanos now);

  nanos deadline() const { return resend_at_; }
  /// Repeats what a client of 3.1.1 has not acknowledged within `ack_wait`.
  void on_deadline(nanos now);

  bool awaits_acks() const { return window_ != nullptr; }
  size_t queued_bytes() const { return window_ ? window_->queued_bytes() : 0; }
  /// All that the client has taken off its backlog. While most of that is queued, bytes on the
  /// socket do not count: repetitions and answers to pings would hide a window that is stuck.
  int64_t progress(int64_t socket_bytes, size_t outbox_bytes);
  void clear() { window_.reset(); }

private:
  bool has_room() const;
  bool is_expired(const message_view& message) const;
  publish_head head_of(const message_view& message, const delivery& how);
  void use_alias(publish_head& head);
  void begin(publish_head& head, const message_view& message, delivery how, nanos now);
  void write(publish_head head, std::string_view payload, buffer* owner);
  void send_queued(nanos now);
  void resend(const delivery_window::in_flight& one);

  const session_context& context_;
  std::unique_ptr<delivery_window> window_; // only while it is not empty
  std::unique_ptr<std::map<std::string, uint16_t, std::less<>>> aliases_;
  nanos resend_at_ = nanos::max();
  uint64_t serial_ = 0;
  int64_t progress_ = 0;
  int64_t socket_bytes_ = 0, dequeued_bytes_ = 0; // at the last `progress`, and since
  uint32_t max_packet_bytes_ = max_varint;
  uint16_t receive_maximum_ = UINT16_MAX;
  uint16_t alias_maximum_ = 0;
};

} // namespace troupe::mqtt
