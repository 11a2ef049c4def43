// A connection as its channel sees it, and the values that pass between them. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/mqtt/store/parcel.hpp"
#include "actors/routing/message.hpp"
#include "protocol/client/error_text.hpp"

namespace troupe::mqtt {

/// A client's message on its way into the account.
struct routed_publish {
  std::string_view subject, reply, headers, body;
  bool has_waited = false; // its channel routes it, at the end of a turn
};

struct queued_publish {
  routed_publish message;
  packet_id id{}; // 0: nobody waits for an acknowledgement
  uint8_t qos = 0;
  bool retain = false;
  packet_id once{}; // the store is to keep this id until its release
  std::string_view user{};
  bool is_will = false;
};

/// A SUBSCRIBE or UNSUBSCRIBE whose answer waits for the store.
struct filter_change {
  struct edit {
    size_t place = 0; // in `codes`
    stored_filter filter;
    bool removes = false;
  };

  packet_type answer = packet_type::suback;
  packet_id id{};
  std::string codes;
  std::vector<edit> edits;
  bool wants_retained = false;
  std::string packet; // its body, until the messages before it are routed

  size_t bytes() const {
    size_t sum = sizeof *this + codes.size() + packet.size();
    for (const edit& one : edits)
      sum += sizeof one + one.filter.subject.size() + one.filter.queue.size();
    return sum;
  }
};

struct attach_outcome {
  reason code = reason::success;
  bool is_kept = false, was_present = false;
  std::vector<stored_filter> filters{};
  std::vector<packet_id> unreleased{}; // of its publishes with QoS 2
  std::vector<packet_id> released{};   // by nats-server: the client waits for their PUBREL
};

struct stored_delivery {
  delivery_answer how;
  message_parts message{};
  buffer* owner = nullptr; // of the body
};

/// No call but `on_response` comes within a match.
class member_client {
public:
  virtual void on_attached(attach_outcome outcome) = 0;
  virtual void on_stored(const stored_delivery& what) = 0;
  /// The store has committed a PUBREC.
  virtual void on_receipt_stored(uint64_t serial) = 0;
  virtual void on_page(parcel in) = 0;
  /// Of each `channel_member::keep`, in their order.
  virtual void on_kept(bool is_stored) = 0;
  /// JetStream has come after the client, whose retained messages were those in memory.
  virtual void on_store_found() = 0;
  /// An answer to a request of the client, under its response topic.
  virtual bool on_response(const routing::message& m) = 0;

  // In the order of the client's packets.
  virtual void route(const routed_publish& message) = 0;
  virtual void on_outcome(packet_type answer, packet_id id, reason code) = 0;
  /// Carries out the `packet` of one that has waited.
  virtual filter_change take_filters(const filter_change& waiting) = 0;
  virtual void on_filters_changed(const filter_change& change) = 0;

  /// After any of these calls: it may have room again.
  virtual void on_progress() = 0;
  /// The store has forgotten the session, or another connection has it.
  virtual void on_session_lost(closed_reason why) = 0;
  /// The member is gone, and must not be used any more.
  virtual void on_channel_end(closed_reason why) = 0;

  /// False: a retained message has to wait for an earlier SUBSCRIBE.
  virtual bool may_retain(std::string_view subject) = 0;
  virtual bool may_route(std::string_view subject) = 0;
  /// A connection with the same one takes this one over.
  virtual std::string_view takeover_id() const = 0;
  /// With who it is, and what it takes.
  virtual attach_op new_request() const = 0;

protected:
  ~member_client() = default;
};

} // namespace troupe::mqtt
