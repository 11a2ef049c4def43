#include "actors/cluster/route_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::cluster {
namespace {

std::string info_line(const peer_info& info) {
  std::string line;
  append_info_line(line, encode_peer_info(info));
  return line;
}

leaf_support support_of(const peer_info& info) {
  if (info.ln) return leaf_support::clusterless;
  if (!info.lnoc) return leaf_support::none;
  return info.lnocu ? leaf_support::withdrawn : leaf_support::announced;
}

/// The record with a hello, or with an alert about what was said in clear.
bool is_tls(std::string_view in) {
  constexpr char alert = 0x15, handshake = 0x16, version = 0x03;
  return in.size() > 1 && (in[0] == handshake || in[0] == alert) && in[1] == version;
}

} // namespace

void route_core::begin(state first, const peer_info& self, nanos now) {
  state_ = first;
  self_ = self;
  begun_ = now;
  limits_.max_control_line = settings_.max_control_line;
  limits_.max_connect_line = settings_.max_connect_line;
  limits_.max_payload = settings_.max_payload;
  handshake_ends_ = now + settings_.handshake_timeout;
  constexpr nanos spread = std::chrono::milliseconds(200);
  heartbeat_.begin(nanos(static_cast<int64_t>(port_.random(static_cast<uint64_t>(spread.count())))),
                   now);
}

void route_core::greet(const peer_info& self, nanos now) {
  begin(state::expects_connect, self, now);
  say_info(self);
}

void route_core::greet(const peer_connect& login, const peer_info& self, nanos now) {
  dialed_ = true;
  begin(state::expects_info, self, now);
  const nanos interval = std::max(settings_.ping_interval, nanos(1));
  if (settings_.ping_max >= 0 && settings_.ping_max < settings_.handshake_timeout / interval)
    first_info_by_ = now + interval * (settings_.ping_max + 1);
  port_.send("CONNECT " + encode_peer_connect(login) + "\r\n");
}

/// With the compression of this connection. A server that chooses by the round trip says only that.
void route_core::say_info(peer_info info) {
  const bool by_itself = settings_.compression.mode == compression_mode::s2_auto;
  const compression_mode said = by_itself ? compression_mode::s2_auto : compression_;
  info.compression =
      settings_.compression.mode == compression_mode::not_supported ? "" : to_text(said);
  port_.send(info_line(info));
}

void route_core::admit(const route_slot& slot, const peer_info& self) {
  if (state_ != state::introduced) return;
  state_ = state::open;
  limits_.accounts = slot.account.empty();
  if (dialed_) say_info(self);
}

size_t route_core::on_bytes(std::string_view in, nanos now) {
  size_t used = 0;
  needed_ = 0;
  stream_changed_ = false;
  heartbeat_.on_input();
  if ((state_ == state::expects_connect || state_ == state::expects_info) && is_tls(in)) {
    port_.log_error("The other server begins with TLS, and this one has no cluster { tls }");
    end(closed_reason::tls_handshake_failure, {});
    return 0;
  }
  peer_op op;
  while (state_ != state::closed && !is_waiting() && !stream_changed_) {
    next_peer_op(in.substr(used), limits_, op);
    if (op.kind == peer_op_kind::need_more) {
      needed_ = op.needed;
      break;
    }
    if (op.kind == peer_op_kind::violation) {
      const violation_effect effect = effect_of(op.error);
      end(effect.reason, effect.err.empty() ? to_text(effect.reason) : effect.err);
      break;
    }
    used += op.consumed;
    handle(op, now);
  }
  return used;
}

void route_core::handle(const peer_op& op, nanos now) {
  if (state_ == state::expects_connect && op.kind != peer_op_kind::connect) {
    return end(closed_reason::authentication_failure, err_text::authorization_violation);
  }
  switch (op.kind) {
  case peer_op_kind::ping:
    return port_.answer_ping();
  case peer_op_kind::pong:
    heartbeat_.on_pong(now);
    adapt_compression();
    return port_.answered();
  case peer_op_kind::connect:
    return on_connect(op.argument);
  case peer_op_kind::info:
    return on_info(op.argument, now);
  case peer_op_kind::err:
    port_.log_error("Route Error " + std::string(op.argument));
    return end(closed_reason::parse_error, {});
  case peer_op_kind::subscribe:
  case peer_op_kind::unsubscribe:
  case peer_op_kind::message:
    if (state_ != state::open) {
      return end(closed_reason::protocol_violation, err_text::unknown_operation);
    }
    return op.kind == peer_op_kind::message ? port_.deliver(op) : port_.change_interest(op);
  default:
    return; // +OK, and A+ and A- of gateways, mean nothing on a route
  }
}

void route_core::on_connect(std::string_view json) {
  const result<peer_connect> who = parse_peer_connect(json);
  if (!who) {
    port_.log_error(who.error().context);
    return end(closed_reason::protocol_violation, to_text(closed_reason::protocol_violation));
  }
  // A second CONNECT changes nothing about who it is.
  if (state_ != state::expects_connect) return;
  if (!who->lang.empty()) {
    return refuse(closed_reason::incorrect_port, "attempted to connect to route port");
  }
  const login_verdict verdict = port_.authorize(*who);
  if (verdict != login_verdict::pending) {
    return conclude_login(*who, verdict == login_verdict::accepted);
  }
  state_ = state::authorizing;
  pending_login_ = *who;
}

void route_core::authorized(bool accepted) {
  if (state_ != state::authorizing) return;
  state_ = state::expects_connect;
  const peer_connect who = std::move(*pending_login_);
  pending_login_.reset();
  conclude_login(who, accepted);
}

void route_core::refuse(closed_reason why, const std::string& text) {
  port_.log_error(text);
  end(why, text);
}

void route_core::conclude_login(const peer_connect& who, bool accepted) {
  if (!accepted) {
    return end(closed_reason::authentication_failure, err_text::authorization_violation);
  }
  if (!who.gateway.empty()) {
    return refuse(closed_reason::wrong_gateway, "Rejecting connection from gateway "
                                                    + go_quote(who.gateway) + " on the Route port");
  }
  if (who.cluster == no_leaf_origin) {
    return refuse(closed_reason::cluster_name_conflict,
                  "Rejecting connection, cluster name " + go_quote(who.cluster) + " is reserved");
  }
  state_ = state::expects_info;
  port_.connected(who);
}

/// Whether the other side says INFO once more.
bool route_core::change_to_s2(const peer_info& other, nanos now) {
  const compression_settings& own = settings_.compression;
  const result<compression_mode> agreed = agree(own.mode, other.compression);
  if (!agreed) {
    port_.log_error(agreed.error().context);
    end(closed_reason::protocol_violation, agreed.error().context);
    return true;
  }
  compression_ =
      *agreed == compression_mode::s2_auto ? mode_for(now - begun_, own.round_trips) : *agreed;
  const peer_info self = std::move(*self_);
  self_.reset();
  if (!is_s2(*agreed)) return false;
  if (dialed_ && self.cluster_dynamic && !other.cluster.empty() && other.cluster != no_leaf_origin)
    port_.on_cluster_name(other);
  if (dialed_) say_info(self);
  port_.compress(compression_);
  if (!dialed_) say_info(self);
  stream_changed_ = true;
  return true;
}

void route_core::adapt_compression() {
  if (settings_.compression.mode != compression_mode::s2_auto || !is_s2(compression_)) return;
  const compression_mode now_best =
      mode_for(heartbeat_.round_trip(), settings_.compression.round_trips);
  if (std::exchange(compression_, now_best) != now_best) port_.compress(now_best);
}

void route_core::renew_compression() {
  const compression_mode wanted = settings_.compression.mode;
  if (compression_ == compression_mode::not_supported || compression_ == wanted) return;
  if (!is_s2(compression_) || !is_s2(wanted) || state_ != state::open)
    return end(closed_reason::client_closed, {});
  if (wanted == compression_mode::s2_auto) return adapt_compression();
  compression_ = wanted;
  port_.compress(wanted);
}

void route_core::on_info(std::string_view json, nanos now) {
  const result<peer_info> info = parse_peer_info(json);
  if (!info) {
    port_.log_error(info.error().context);
    return end(closed_reason::protocol_violation, to_text(closed_reason::protocol_violation));
  }
  if (state_ == state::open) return port_.news(*info);
  first_info_by_ = nanos::max();
  if (self_ && change_to_s2(*info, now)) return;
  understands_ = support_of(*info);
  is_troupe_ = info->go.starts_with(troupe_runtime);
  traces_ = info->proto >= trace_protocol;
  peer_name_ = info->server_name;
  limits_.origin_in_unsubscribe = understands_ >= leaf_support::withdrawn;
  state_ = state::introduced;
  handshake_ends_ = nanos::max();
  port_.introduce(*info);
}

void route_core::probe(nanos now) {
  if (state_ != state::open) return;
  heartbeat_.on_ping_sent(now);
  port_.send(ping_line);
}

void route_core::tell(const peer_info& info) {
  if (state_ == state::open) port_.send(info_line(info));
}

void route_core::end(closed_reason why, std::string_view err) {
  if (state_ == state::closed) return;
  state_ = state::closed;
  if (!err.empty()) port_.send(err_line(err));
  port_.close(why);
}

nanos route_core::deadline() const {
  if (state_ == state::closed) return nanos::max();
  return state_ == state::open ? heartbeat_.deadline() : std::min(handshake_ends_, first_info_by_);
}

void route_core::on_deadline(nanos now) {
  if (state_ == state::closed) return;
  if (handshake_ends_ <= now) {
    return end(closed_reason::authentication_timeout, err_text::authentication_timeout);
  }
  if (first_info_by_ <= now)
    return end(closed_reason::stale_connection, err_text::stale_connection);
  if (state_ != state::open) return;
  switch (heartbeat_.on_deadline(now)) {
  case links::heartbeat_core::step::wait:
    return;
  case links::heartbeat_core::step::ping:
    return port_.send(ping_line);
  case links::heartbeat_core::step::stale:
    return end(closed_reason::stale_connection, err_text::stale_connection);
  }
}

} // namespace troupe::cluster
