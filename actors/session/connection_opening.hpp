// From accept to the first byte of the protocol: a PROXY header, TLS, further stages. It carries
// out what `opening_core` decides, and leaves a transport and the client's address behind.
//
// Thread: the connection's reactor. It exists only while the connection opens.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "actors/session/opening_core.hpp"
#include "protocol/client/proxy_header.hpp"

namespace troupe {

class hub_client;

class connection_opening {
public:
  connection_opening(hub_client& client, const opening_rules& rules);

  /// Goes as far as the socket allows. True: the session may begin. A failure closes the client.
  bool go_on();
  void fail_handshake(const std::string& why);

  nanos deadline() const { return core_.deadline(); }
  /// Call `go_on` afterwards.
  void timed_out(nanos now) { core_.timed_out(now); }
  bool greets_next() const { return core_.act() == opening_act::send_info; }
  bool is_greeted() const { return core_.info_is_sent(); }

  /// Nothing is read meanwhile.
  bool waits() const { return awaits_turn() || step_ != step::none; }
  bool awaits_turn() const { return turn_ == turn::awaited; }
  void take_turn();
  /// Another thread has finished a step of the handshake.
  void on_step_done() { step_ = step::done; }
  /// True once after `on_step_done`: call `go_on`.
  bool take_step_result();

private:
  enum class turn : uint8_t { none, awaited, taken }; // at the hub's TLS handshakes
  enum class step : uint8_t { none, elsewhere, done };

  bool is_http() const;
  bool read_first_byte();
  void refuse_plain();
  bool read_proxy_header();
  void refuse_proxy_header(const std::string& why);
  bool run_handshakes();
  bool put_stages_up();
  bool has_turn();
  void tell_of_peer();

  hub_client& client_;
  opening_core core_;
  std::unique_ptr<proxy_header_reader> proxy_header_; // only while one is read
  turn turn_ = turn::none;
  step step_ = step::none;
  bool has_stages_ = false;
};

} // namespace troupe
