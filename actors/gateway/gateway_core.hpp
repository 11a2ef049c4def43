// One gateway connection: handshake, interest and PINGs.
//
// Pure: bytes and time come in, calls on `gateway_port` go out. After `close` on the port the core
// does nothing more.
//
// The inbound end sends INFO. The outbound end checks the cluster's name in it, and only then sends
// CONNECT with its login, and its own INFO. Afterwards messages flow from the outbound end to the
// inbound one, and interest flows back.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "actors/links/heartbeat_core.hpp"
#include "actors/links/link_settings.hpp"
#include "actors/links/link_values.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/peer/documents.hpp"
#include "protocol/peer/encoder.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::gateway {

using links::login_verdict;
using nanos = std::chrono::nanoseconds;

/// The far end of an outbound connection.
struct dial_target {
  std::string cluster;
  links::route_address to;
  bool with_tls = false;
};

class gateway_port {
public:
  virtual void write(std::string_view bytes) = 0;
  /// The PONG may wait until the operations before the PING have taken effect.
  virtual void answer_ping() { write(pong_line); }
  /// Ends the connection after a last write.
  virtual void close(closed_reason reason) = 0;
  /// After `pending`, `gateway_core::authorized` has to follow.
  virtual login_verdict authorize(const peer_connect& who) = 0;
  virtual bool accepts_cluster(const std::string& name) = 0;
  /// The first INFO. `admit` or `end` has to follow; nothing is read until then.
  virtual void on_introduction(const peer_info& who) = 0;
  /// Addresses and gossip on an outbound connection; on an inbound one only a Troupe's JetStream.
  virtual void on_news(const peer_info& info) = 0;
  virtual void on_pong() = 0;
  /// RS+, RS-, A+ or A-, for an `outbound_filter`. A step of the switch to interest-only mode has
  /// the kind `info`, and its command in `weight`.
  virtual void on_interest(const peer_op& change) = 0;
  virtual void on_message(const peer_op& message) = 0;
  virtual void log_error(std::string_view text) = 0;

protected:
  ~gateway_port() = default;
};

class gateway_core {
public:
  /// Without a `target` the connection is inbound.
  gateway_core(gateway_port& port, const links::link_settings& settings,
               std::optional<dial_target> target);

  /// The socket is ready. `self` is this server's INFO.
  void start(const peer_info& self, nanos now);
  void authorized(bool accepted);
  void admit(const peer_info& self);
  /// Ends the connection, after `-ERR` unless the text is empty.
  void end(closed_reason why, std::string_view err);

  /// Takes whole operations from the front of `in`; returns the bytes used.
  size_t on_bytes(std::string_view in, nanos now);
  /// The length of the first unused operation, if it is known.
  size_t needed() const { return needed_; }
  bool is_waiting() const { return state_ == state::authorizing || state_ == state::introduced; }
  bool is_open() const { return state_ == state::open; }

  void send_info(const peer_info& info);

  nanos deadline() const { return is_open() ? heartbeat_.deadline() : handshake_ends_; }
  void on_deadline(nanos now);
  void on_life_sign() { heartbeat_.on_input(); }
  void set_suspected(bool is_suspected, nanos now) { heartbeat_.set_suspected(is_suspected, now); }

  bool is_outbound() const { return target_.has_value(); }
  /// The first INFO of the other end.
  const peer_info& remote() const { return remote_; }
  /// Zero: not measured yet.
  nanos round_trip() const { return heartbeat_.round_trip(); }

private:
  enum class state : uint8_t {
    expects_connect,
    authorizing,
    expects_info,
    introduced,
    open,
    closed
  };

  void dispatch(const peer_op& op, nanos now);
  void on_connect(std::string_view json);
  void on_info(std::string_view json, nanos now);
  bool names_expected_cluster(const peer_info& info);
  void on_mode_switch(const peer_info& info);
  void on_interest(const peer_op& change);
  void on_message(const peer_op& message);
  void refuse(closed_reason why, const std::string& text);

  gateway_port& port_;
  const links::link_settings& settings_;
  const std::optional<dial_target> target_;
  state state_;
  links::heartbeat_core heartbeat_;
  peer_parser_limits limits_;
  std::string own_cluster_, claimed_cluster_;
  peer_info greeting_, remote_;
  size_t needed_ = 0;
  nanos handshake_ends_ = nanos::max();
};

} // namespace troupe::gateway
