// What the parts of an MQTT session share: the port to their surroundings, and the terms in force.
// Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/mqtt/channel/member_client.hpp"
#include "actors/mqtt/workspace.hpp"
#include "actors/routing/message.hpp"
#include "actors/session/session_terms.hpp"
#include "config/mqtt_options.hpp"
#include "protocol/client/connect.hpp"
#include "protocol/mqtt/encoder.hpp"

namespace troupe::mqtt {

class account_channel;
class channel_member;

enum class claim_outcome : uint8_t {
  granted,
  awaited,  // an older connection closes; `mqtt_core::on_id_free` follows
  too_soon, // the id has just changed hands
  outdated, // a later connection has the id
};

/// What a client did not get, or the server did not keep.
enum class loss : uint8_t {
  no_topic,
  too_large,
  header,
  retained,
  session,
  subscription,
  will,
  qos_2
};

class session_port : public routing::subscriber {
public:
  virtual void send(std::string_view bytes) = 0;
  /// `owner`: the block that `payload` lives in; nullptr: it must be copied.
  virtual void send_publish(const publish_head& head, std::string_view payload, buffer* owner) = 0;
  /// The socket takes no more for now.
  virtual bool is_blocked() const = 0;
  /// A slow reader makes this client wait.
  virtual bool is_held() const = 0;
  /// Ends the connection at the end of the turn, with `mqtt_core::shut`.
  virtual void close(closed_reason reason) = 0;

  /// The same for a takeover: the input that waits is read first.
  virtual void close_taken_over() = 0;
  /// The core has changed outside of a call of its connection. `resumes`: offer the input again.
  virtual void wake(bool resumes) = 0;

  /// A pending outcome is followed by `mqtt_core::login_done`.
  virtual auth_outcome authenticate(const connect_options& who) = 0;
  virtual void connected(const connect_options& who) = 0;
  virtual void refused(const connect_options& who, const auth_outcome& outcome) = 0;
  /// Takes the session's client id from any older connection. Never `too_soon` twice.
  virtual claim_outcome claim_id(std::optional<nanos> first_asked_at) = 0;
  /// An older connection with that id still publishes input that has waited for a rate limit.
  virtual bool is_id_draining() { return false; }
  /// The connection closes. The next one with its client id waits while the result lives.
  virtual std::shared_ptr<void> lease_id() { return nullptr; }
  virtual std::string new_client_id() = 0;
  /// Of its account; nullptr: the node stops.
  virtual account_channel* channel() = 0;
  /// No secret; may be empty.
  virtual std::string_view user_name() const = 0;
  virtual bool has_roles() const { return false; }
  /// Returns whether the user's next connection has the same `user_name`.
  virtual bool has_lasting_name() const { return true; }

  /// Where a subject really goes, if not there; empty: nowhere.
  virtual std::optional<std::string> map_subject(std::string_view subject) = 0;
  virtual bool may_publish(std::string_view subject) = 0;
  virtual bool may_subscribe(std::string_view subject, std::string_view group) = 0;
  /// Whether it may have others publish there.
  virtual bool may_name_reply(std::string_view /*subject*/) { return true; }
  /// Equal for logins that may read the same.
  virtual uint64_t read_rights() const { return 0; }
  virtual void set_live_member(routing::subscription&, bool /*is_live*/) {}
  /// For `allow_responses`: the client gets a message with this header block.
  virtual void allow_response(std::string_view block, bool by_import) = 0;
  /// Under a rate limit, before a PUBLISH of that size is taken. False: it stays in the input.
  virtual bool is_due(size_t /*bytes*/) { return true; }
  /// Whether any subscriber was there to take it.
  virtual bool publish(const routed_publish& message) = 0;
  /// nullptr: the subject is no valid filter.
  virtual routing::subscription* subscribe(routing::subscriber& owner, std::string_view subject,
                                           std::string_view queue, std::string_view sid) = 0;
  virtual void unsubscribe(std::span<routing::subscription* const> subs) = 0;

  virtual nanos now() const = 0;
  virtual int64_t unix_ms() const = 0;
  virtual void log_error(std::string_view text) = 0;
  virtual void log_violation(std::string_view subject, std::string_view text) = 0;
  virtual void log_debug(std::string_view text) = 0;
  virtual void note_loss(loss what, std::string_view subject) = 0;
  virtual void trace(std::string_view line) = 0;

protected:
  ~session_port() = default;
};

/// The part of the terms that a reload or a login changes.
struct session_rules {
  const session_settings* settings = nullptr;
  const config::mqtt_options* options = nullptr;
  bool is_traced = false;
  bool is_mapped = false; // the account maps subjects
  bool in_system_account = false;
};

struct session_context {
  session_port& port;
  workspace& space;
  session_rules rules;
  session_bounds bounds{};
  channel_member* member = nullptr; // from its client id on, unless the channel has ended
  version level = version::v3_1_1;
  bool is_durable = false; // the store has all of its session
  bool is_v3_1 = false, is_bridge = false;

  const session_settings& settings() const { return *rules.settings; }
  const config::mqtt_options& options() const { return *rules.options; }
  int64_t max_payload() const { return bounds.payload(settings()); }

  /// Sends any packet but a PUBLISH.
  void send(std::string_view packet) const;
};

} // namespace troupe::mqtt
