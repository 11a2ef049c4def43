#include "actors/session/connection_opening.hpp"

#include <algorithm>
#include <cstring>

#include "actors/observe/logger.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/hub_client.hpp"
#include "actors/session/stages.hpp"
#include "actors/session/websocket_stage.hpp"

namespace troupe {

namespace {

constexpr std::string_view http_to_https =
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

std::string cause_of(const io_result& r) {
  return r.status == io_status::closed ? "EOF" : std::strerror(r.error);
}

} // namespace

connection_opening::connection_opening(hub_client& client, const opening_rules& rules)
    : client_(client), core_(rules, client.home().now()) {
  client_.report.hide_address(core_.header_pending());
}

bool connection_opening::is_http() const { return client_.kind() == listener_kind::websocket; }

bool connection_opening::go_on() {
  while (client_.is_opening()) {
    switch (core_.act()) {
    case opening_act::send_info:
      client_.protocol().send_greeting();
      core_.info_sent();
      break;
    case opening_act::read_header:
      if (!read_proxy_header()) return false;
      break;
    case opening_act::await_first_byte:
      if (!read_first_byte()) return false;
      break;
    case opening_act::handshake:
      if (!run_handshakes()) return false;
      break;
    case opening_act::open:
      return true;
    case opening_act::refuse_plain:
      refuse_plain();
      break;
    case opening_act::header_late:
      refuse_proxy_header(proxy_header_ && proxy_header_->taken_bytes() > 0
                              ? proxy_header_->interrupted("i/o timeout")
                              : proxy_header_reader().interrupted({}));
      break;
    case opening_act::give_up:
      if (is_http()) client_.report.log_error("WebSocket handshake timeout");
      else client_.report.log_debug("TLS handshake timeout");
      client_.close(closed_reason::tls_handshake_failure);
      break;
    }
  }
  return false;
}

bool connection_opening::read_first_byte() {
  client_.arm_flow_timer();
  unsigned char byte = 0;
  const io_result seen = client_.io.socket().peek(byte);
  if (seen.status == io_status::ok) {
    core_.first_byte(byte, client_.home().now());
    return true;
  }
  if (seen.status != io_status::would_block && core_.needs_tls() && !is_http()) {
    // A port check, most likely: no error, however many there are.
    client_.report.log_debug("TLS handshake error: " + cause_of(seen));
    client_.close(closed_reason::tls_handshake_failure);
  } else {
    client_.read_failed(seen);
  }
  return false;
}

void connection_opening::refuse_plain() {
  if (is_http()) {
    // A browser behind a proxy shows no answer, so the log has to name the cause.
    client_.pacing.send(http_to_https);
    return fail_handshake("client sent an HTTP request to an HTTPS server");
  }
  client_.report.log_debug("TLS handshake error: first record does not look like a TLS handshake");
  client_.protocol().send_refusal(err_text::tls_required);
  client_.close(closed_reason::tls_handshake_failure);
}

/// Whether the opening goes on: behind the header, or without one.
bool connection_opening::read_proxy_header() {
  using enum proxy_header_reader::state;
  if (!proxy_header_) proxy_header_ = std::make_unique<proxy_header_reader>();
  proxy_header_reader& header = *proxy_header_;
  connection_io& io = client_.io;
  const nanos now = client_.home().now();
  char room[4096];
  std::string_view rest;
  while (header.is() == more) {
    const iovec piece{room, std::min(sizeof room, header.wanted())};
    const io_result got = io.socket().read(&piece, 1);
    if (got.status == io_status::would_block) {
      client_.arm_flow_timer();
      return false;
    }
    if (got.status != io_status::ok) {
      refuse_proxy_header(header.interrupted(
          got.status == io_status::closed ? std::string_view() : std::strerror(got.error)));
      return false;
    }
    rest = std::string_view(room, got.bytes);
    rest.remove_prefix(header.feed(rest));
    core_.header_bytes(header.taken_bytes(),
                       header.taken_bytes() >= proxy_header_reader::recognised_bytes, now);
  }
  if (header.is() == failed) {
    refuse_proxy_header(header.failure());
    return false;
  }
  std::string own(header.is() == unrecognised ? header.taken() : rest);
  if (!own.empty()) io.stages() = make_replay_transport(std::move(own), std::move(io.stages()));
  if (const auto& source = header.source()) {
    client_.report.name_by_proxy(source->ip, source->port);
    client_.protocol().follow_terms();
  }
  client_.report.hide_address(false);
  proxy_header_.reset();
  core_.header_read(now);
  return true;
}

void connection_opening::refuse_proxy_header(const std::string& why) {
  log::warn("Error reading PROXY protocol header from {}: {}", client_.report.address(), why);
  proxy_header_.reset();
  client_.close(closed_reason::protocol_violation);
}

/// Of all stages; whether they are done.
bool connection_opening::run_handshakes() {
  connection_io& io = client_.io;
  // What was said in clear leaves before the first byte of another stage.
  if (!io.out().empty()) client_.pacing.flush();
  if (!io.out().empty() || !client_.is_opening()) return false;
  if (!has_stages_ && !put_stages_up()) return false;
  if (step_ != step::none) return false;
  const io_result done = io.socket().handshake();
  if (done.status == io_status::would_block) {
    if (handshake_step next = io.socket().take_step()) {
      step_ = step::elsewhere;
      client_.hub().step_elsewhere(std::move(next), client_.handle());
    }
  }
  client_.update_interest();
  if (done.status == io_status::would_block) return false;
  tell_of_peer();
  if (done.status == io_status::ok) {
    core_.handshaken();
    return true;
  }
  // A refused upgrade has been logged by its stage.
  const bool tls_failed = core_.with_tls() && !io.socket().tls();
  if (!tls_failed && io.socket().websocket()) {
    client_.close(closed_reason::tls_handshake_failure);
    return false;
  }
  const std::string why = io.socket().failure();
  fail_handshake(why.empty() ? cause_of(done) : why);
  return false;
}

bool connection_opening::take_step_result() {
  if (step_ != step::done) return false;
  step_ = step::none;
  return true;
}

/// False: not yet, or the connection ends.
bool connection_opening::put_stages_up() {
  if (core_.with_tls() && !has_turn()) return false;
  has_stages_ = true;
  client_.note_stages();
  if (core_.tls_first()) client_.report.note_tls_first();
  if (core_.with_tls() && !is_http())
    client_.report.log_debug("Starting TLS client connection handshake");
  client_.arm_flow_timer();
  client_.io.stages() = put_up_stages(client_.hub().policy(), client_.kind(), core_.with_tls(),
                                      std::move(client_.io.stages()), client_.report.address());
  return true;
}

/// Whether TLS may begin. Until then a client costs only its socket, and its hello stays there.
bool connection_opening::has_turn() {
  if (awaits_turn()) return false;
  client_hub& hub = client_.hub();
  const tls_context_ptr& tls = tls_of(hub.policy(), client_.kind());
  if (!tls) {
    client_.report.log_debug("TLS handshake error: a reload has switched TLS off");
    client_.close(closed_reason::tls_handshake_failure);
    return false;
  }
  if (turn_ == turn::taken) return true;
  if (client_.kind() == listener_kind::client && !tls->rate().admit(client_.home().now())) {
    hub.report_throttled(tls);
    // In clear: the client has not begun to decrypt.
    client_.protocol().send_refusal(err_text::connection_throttling);
    client_.close(closed_reason::max_connections_exceeded);
    return false;
  }
  if (!hub.handshakes().busy()) return true;
  turn_ = turn::awaited;
  core_.await_turn(client_.home().now());
  hub.handshakes().admit(&client_.protocol().actor(),
                         [client = &client_](bool) { client->take_handshake_turn(); });
  client_.arm_flow_timer();
  client_.update_interest();
  return false;
}

void connection_opening::take_turn() {
  turn_ = turn::taken;
  core_.turn_came(client_.home().now());
}

void connection_opening::fail_handshake(const std::string& why) {
  client_.report.note_failure(why);
  client_.report.log_error("TLS handshake error: " + why);
  client_.close(closed_reason::tls_handshake_failure);
}

/// Events say whose certificate has been revoked.
void connection_opening::tell_of_peer() {
  const peer_verdict_ptr verdict = client_.io.socket().take_peer_verdict();
  session_events* events = client_.hub().node().events.get();
  if (verdict && events) events->peer_judged(*verdict);
}

} // namespace troupe
