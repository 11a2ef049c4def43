// Takes an MQTT client's messages into its account, and acknowledges them. Pure, over the session's
// port.
//
// A message that needs the store or a stream goes to the channel's `step_queue`. One with QoS 2 is
// routed at its PUBLISH; its packet id stays until PUBREL, here and in a stored session. A client
// that a slow reader holds gets its acknowledgements later. It is still read meanwhile, within
// bounds, since its own acknowledgements may be what that reader waits for.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/mqtt/session_context.hpp"

namespace troupe::mqtt {

/// How many messages with QoS 1 and 2 a client may have unacknowledged.
inline constexpr uint16_t own_receive_maximum = 1024;

class publish_core {
public:
  explicit publish_core(const session_context& context) : context_(context) {}

  /// The packet ids that a resumed session has not released.
  void resume(std::vector<packet_id> unreleased);
  flaw on_publish(publish_packet& packet);
  void on_pubrel(packet_id id);
  /// Sends a PUBACK, PUBREC or PUBCOMP whose turn has come.
  flaw answer(packet_type type, packet_id id, reason code);

  /// Checks a will as if it were published now, and keeps it unless it is denied.
  flaw keep_will(const publish_packet& packet);
  void drop_will() { will_.reset(); }
  /// For the store, which publishes it then.
  std::optional<stored_will> will_to_store() const;
  /// Whether it has one that its user may still publish.
  bool may_publish_will() const;
  void publish_will();
  /// Whether the user may publish there.
  bool may_route(std::string_view subject) const;

  bool owes_acks() const { return extras_ && !extras_->owed.empty(); }
  /// Call it once the client is held no more.
  void send_owed_acks();
  /// Call it after each read that began while the client was not held.
  void on_free_read() { volume_ = 0; }
  /// `awaits_acks`: the client has deliveries to acknowledge.
  bool is_read_while_held(bool awaits_acks) const;

  uint64_t in_msgs() const { return in_msgs_; }
  uint64_t in_bytes() const { return in_bytes_; }

private:
  struct will {
    std::string subject, payload;
    converted_message headers;
    std::optional<uint32_t> expiry_s;
    uint32_t delay_s = 0;
    uint8_t qos = 0;
    bool retain = false;
  };
  /// The state that most clients never need.
  struct extras {
    std::vector<std::string> aliases;  // topics
    std::vector<packet_id> unreleased; // of QoS 2, sorted
    std::vector<encoded_ack> owed;
  };

  extras& more();
  flaw resolve_alias(publish_packet& packet);
  flaw convert(const publish_packet& packet, std::string& subject, converted_message& headers,
               std::string_view& block) const;
  bool is_allowed(std::string& subject, std::string_view reply) const;
  /// Nothing: `answer` follows.
  std::optional<reason> route(std::string& subject, queued_publish what) const;
  std::optional<reason> send_on(const queued_publish& what) const;
  flaw acknowledge(const publish_packet& packet, reason code);

  const session_context& context_;
  std::unique_ptr<extras> extras_;
  std::unique_ptr<will> will_;
  uint64_t in_msgs_ = 0, in_bytes_ = 0;
  uint64_t volume_ = 0;         // the bytes of its messages since `on_free_read`
  bool waits_for_acks_ = false; // its last message had QoS 1 or 2
};

} // namespace troupe::mqtt
