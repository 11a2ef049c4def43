// A client's side of MQTT 3.1.1 and 5: what a session does for each packet, and when.
//
// Pure: bytes, messages and time come in, calls on `session_port` go out. One for each connection,
// on its reactor. The session ends with its connection.
//
// Life: begin() -> on_bytes(), deliver(), on_deadline() -> port.close() -> shut().
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "actors/mqtt/delivery_core.hpp"
#include "actors/mqtt/publish_core.hpp"
#include "actors/mqtt/session_context.hpp"
#include "actors/mqtt/subscription_set.hpp"

namespace troupe::mqtt {

class mqtt_core {
public:
  /// For a CONNECT where no login is needed.
  static constexpr nanos connect_patience = std::chrono::seconds(10);
  /// Two devices with one client id take it from each other no more often than this.
  static constexpr nanos takeover_pause = std::chrono::seconds(1);
  /// For the end of the connection that had the client id.
  static constexpr nanos takeover_patience = std::chrono::seconds(3);

  mqtt_core(session_port& port, workspace& space, const session_rules& rules);
  ~mqtt_core();
  mqtt_core(const mqtt_core&) = delete;
  mqtt_core& operator=(const mqtt_core&) = delete;

  void begin(nanos now);
  /// Takes whole packets from the front; returns their bytes.
  size_t on_bytes(std::string_view in, nanos now);
  /// The length of the first packet that was not taken; 0: not known yet.
  size_t needed() const { return needed_; }
  /// Whether the client is to be read. `is_held`: a slow reader makes it wait.
  bool reads(bool is_held) const;

  /// `sub` is one of its own. The bytes that `m` has added to the backlog; 0: not delivered.
  size_t deliver(const routing::subscription& sub, const routing::message& m, nanos now);
  size_t queued_bytes() const { return deliveries_.queued_bytes(); }
  int64_t progress(int64_t socket_bytes, size_t outbox_bytes) {
    return deliveries_.progress(socket_bytes, outbox_bytes);
  }
  bool awaits_acks() const { return deliveries_.awaits_acks(); }
  bool owes_acks() const { return publishes_.owes_acks(); }
  void send_owed_acks() { publishes_.send_owed_acks(); }

  nanos deadline() const;
  /// `is_excused`: the server has kept the client from being heard.
  void on_deadline(nanos now, bool is_excused);

  // After each of these two, offer the input that waits again.
  void login_done(const auth_outcome& outcome, nanos now);
  void on_id_free(nanos now);

  void use(const session_rules& rules) { context_.rules = rules; }
  /// Ends a session that has more subscriptions than it may have now.
  void bound(const session_bounds& bounds);
  void end_if_barred();
  void expire_at(nanos moment) { expires_at_ = moment; }
  /// Logs `why`, unless it is empty, and closes.
  void end(std::string_view why, closed_reason reason);
  /// The connection closes: tells the client why, gives back its subscriptions, and publishes its
  /// will. `is_lame_duck`: other servers are meant to take it.
  void shut(closed_reason reason, bool is_lame_duck);

  bool connect_received() const { return phase_ != phase::awaiting_connect; }
  const std::string& client_id() const { return client_id_; }
  const sid_table& subscriptions() const { return subscriptions_.routed(); }
  session_figures figures() const;
  void delivered(nanos now) { last_activity_ = now; }

private:
  enum class phase : uint8_t { awaiting_connect, logging_in, pausing, taking_over, connected };
  struct pending_connect;

  size_t max_packet_bytes() const;
  flaw handle(const frame& in, nanos now);
  flaw on_connect(const frame& in, nanos now);
  flaw check_connect(const connect_packet& packet) const;
  void take_id(std::optional<nanos> first_asked_at, nanos now);
  void accept(nanos now);
  flaw on_filters(const frame& in);
  flaw on_disconnect(const frame& in);
  void fail(const flaw& what);
  void close(closed_reason reason, mqtt::reason code);
  nanos silence_deadline() const;

  session_context context_;
  subscription_set subscriptions_;
  publish_core publishes_;
  delivery_core deliveries_;
  std::string client_id_;
  std::unique_ptr<pending_connect> pending_; // from CONNECT to CONNACK
  nanos phase_ends_ = nanos::max();
  nanos expires_at_ = nanos::max();
  nanos last_heard_{}, last_activity_{};
  uint32_t needed_ = 0;
  uint16_t keep_alive_s_ = 0;
  phase phase_ = phase::awaiting_connect;
  mqtt::reason closing_code_ = mqtt::reason::success; // for the client; success: by the reason
  bool is_closed_ = false;
  bool asked_for_expiry_ = false; // of its session
};

} // namespace troupe::mqtt
