// One connection between two servers of a cluster: handshake, then interest, messages and PINGs.
//
// Pure: bytes and time come in, calls on `route_port` go out. After port.close() was called the
// core does nothing more.
//
// Life: greet() -> on_bytes()* -> port.introduce() -> admit() -> on_bytes()*. Between introduction
// and admission nothing is read: interest and messages have a meaning only on a route.
//
// If the two servers agree on compression, each says INFO once more before it is introduced. The
// one that has dialed says its first INFO plainly, and then nothing before it has heard the other's
// second: that one may still read plainly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/cluster/topology.hpp"
#include "actors/links/heartbeat_core.hpp"
#include "actors/links/link_settings.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/peer/compression.hpp"
#include "protocol/peer/documents.hpp"
#include "protocol/peer/encoder.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::cluster {

struct route_settings : links::link_settings {
  compression_settings compression{.mode = compression_mode::off};
};

/// What a route needs from its surroundings.
class route_port {
public:
  virtual void send(std::string_view bytes) = 0;
  /// The PONG may wait until the operations before the PING have taken effect.
  virtual void answer_ping() { send(pong_line); }
  /// Ends the connection once what is queued has been flushed.
  virtual void close(closed_reason reason) = 0;
  /// What is sent from now on is compressed so. The first time, what is read after the bytes that
  /// `on_bytes` is about to have used is a stream of S2 too.
  virtual void compress(compression_mode how) = 0;
  /// Whether a server with this login may be a route. After `pending`, `authorized` has to follow.
  virtual login_verdict authorize(const peer_connect& who) = 0;
  /// The login was right. The cluster's name is judged elsewhere.
  virtual void connected(const peer_connect& who) = 0;
  /// A dialer with a made-up cluster name has read the INFO before the change to S2. The other
  /// server may refuse that name before it introduces itself.
  virtual void on_cluster_name(const peer_info& /*of*/) {}
  /// The first INFO. `admit` or the connection's end has to follow.
  virtual void introduce(const peer_info& who) = 0;
  virtual void news(const peer_info& info) = 0;
  virtual void answered() = 0;
  /// RS+, RS-, LS+ and LS-.
  virtual void change_interest(const peer_op& change) = 0;
  virtual void deliver(const peer_op& message) = 0;
  virtual void log_error(std::string_view text) = 0;
  virtual uint64_t random(uint64_t bound) = 0;

protected:
  ~route_port() = default;
};

class route_core {
public:
  route_core(route_port& port, const route_settings& settings)
      : port_(port), settings_(settings), heartbeat_(settings.ping_interval, settings.ping_max),
        compression_(settings.compression.mode) {}

  /// This server was dialed.
  void greet(const peer_info& self, nanos now);
  /// This server has dialed.
  void greet(const peer_connect& login, const peer_info& self, nanos now);
  /// The verdict on a login that was pending.
  void authorized(bool accepted);
  /// The connection is a route. `self` is what the server that dialed says only now.
  void admit(const route_slot& slot, const peer_info& self);

  /// Takes as many whole operations from the front of `in` as may be read now; returns the bytes
  /// used. `needed()` then says how long the operation at the front of the rest is, if that is
  /// known.
  size_t on_bytes(std::string_view in, nanos now);
  size_t needed() const { return needed_; }
  /// For a verdict on its login, or for its admission: nothing is read meanwhile.
  bool is_waiting() const { return state_ == state::authorizing || state_ == state::introduced; }

  /// Takes up the compression that a reload has set. Closes the connection if both servers have to
  /// negotiate again.
  void renew_compression();
  void probe(nanos now);
  void tell(const peer_info& info);
  /// Ends the connection, after `-ERR` unless the text is empty.
  void end(closed_reason why, std::string_view err);

  nanos deadline() const;
  void on_deadline(nanos now);
  void on_life_sign() { heartbeat_.on_input(); }

  leaf_support understands() const { return understands_; }
  /// Whether the peer is a server of this kind.
  bool is_troupe() const { return is_troupe_; }
  /// Whether it tells what becomes of a traced message there.
  bool traces() const { return traces_; }
  const std::string& peer_name() const { return peer_name_; }
  nanos round_trip() const { return heartbeat_.round_trip(); }
  compression_mode compression() const { return compression_; }

private:
  enum class state : uint8_t {
    silent,
    expects_connect,
    authorizing,
    expects_info,
    introduced,
    open,
    closed
  };

  void begin(state first, const peer_info& self, nanos now);
  void handle(const peer_op& op, nanos now);
  void on_connect(std::string_view json);
  void refuse(closed_reason why, const std::string& text);
  void conclude_login(const peer_connect& who, bool accepted);
  void on_info(std::string_view json, nanos now);
  bool change_to_s2(const peer_info& other, nanos now);
  void adapt_compression();
  void say_info(peer_info info);

  route_port& port_;
  const route_settings& settings_;
  links::heartbeat_core heartbeat_;
  peer_parser_limits limits_;
  state state_ = state::silent;
  bool dialed_ = false;
  bool stream_changed_ = false; // what follows is not for this call of on_bytes
  compression_mode compression_;
  /// Until the first INFO of the other side, which settles the compression.
  std::optional<peer_info> self_;
  std::optional<peer_connect> pending_login_;
  nanos begun_{};
  leaf_support understands_ = leaf_support::none;
  bool is_troupe_ = false;
  bool traces_ = false;
  std::string peer_name_;
  size_t needed_ = 0;
  nanos handshake_ends_ = nanos::max();
  nanos first_info_by_ = nanos::max(); // of a server that was dialed
};

} // namespace troupe::cluster
