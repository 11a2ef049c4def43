// The buffers that the MQTT connections of one reactor share. An idle connection so holds none, and
// a message for many subscribers is converted and kept once. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/message_headers.hpp"

namespace troupe::mqtt {

/// A message as a client gets it, but for what its subscriptions add.
struct message_view {
  std::string_view topic{}, properties{}, payload{};
  std::optional<int64_t> expires_ms{}; // Unix time

  size_t bytes() const { return topic.size() + properties.size() + payload.size(); }
  bool operator==(const message_view&) const = default;
};

/// A copy, for a delivery that waits or may be repeated.
class kept_message {
public:
  explicit kept_message(const message_view& message);
  kept_message(const kept_message&) = delete;
  kept_message& operator=(const kept_message&) = delete;

  const message_view& view() const { return view_; }

private:
  std::string bytes_;
  message_view view_;
};
using kept_message_ptr = std::shared_ptr<const kept_message>;

class workspace {
public:
  struct converted_headers {
    std::string properties;
    bool is_whole = true;
  };

  // Each result is valid until the next call of the same function.

  /// nullptr: the subject has no topic.
  const std::string* topic_of(std::string_view subject);
  const converted_headers& properties_of(std::string_view block, std::string_view reply);
  /// Shares the previous copy if that is equal.
  kept_message_ptr keep(const message_view& message);

  // Of the publish at hand; its deliveries leave them alone.
  std::string subject;
  converted_message headers;
  std::string payload;
  /// Of the delivery at hand.
  std::string properties, body;

private:
  std::string last_subject_, topic_;
  bool has_topic_ = false;
  std::string last_block_, last_reply_;
  converted_headers converted_;
  std::weak_ptr<const kept_message> last_kept_;
};

} // namespace troupe::mqtt
