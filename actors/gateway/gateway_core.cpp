#include "actors/gateway/gateway_core.hpp"

#include <utility>

#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::gateway {
namespace {

constexpr size_t longest_quoted_text = 256;

/// Text of the other end, fit for a log line.
std::string quoted_part(std::string_view text) {
  return go_quote(text.substr(0, longest_quoted_text));
}

} // namespace

gateway_core::gateway_core(gateway_port& port, const links::link_settings& settings,
                           std::optional<dial_target> target)
    : port_(port), settings_(settings), target_(std::move(target)),
      state_(target_ ? state::expects_info : state::expects_connect),
      heartbeat_(settings.ping_interval, settings.ping_max) {
  limits_.max_control_line = settings.max_control_line;
  limits_.max_connect_line = settings.max_connect_line;
  limits_.max_payload = 0; // no payload is buffered before the login
}

void gateway_core::start(const peer_info& self, nanos now) {
  if (state_ == state::closed) return;
  own_cluster_ = self.gateway;
  greeting_ = self;
  handshake_ends_ = now + settings_.handshake_timeout;
  if (!target_) send_info(self);
}

void gateway_core::admit(const peer_info& self) {
  if (state_ != state::introduced) return;
  state_ = state::open;
  limits_.max_payload = settings_.max_payload;
  if (!target_) {
    if (self != greeting_) send_info(self);
    return;
  }
  peer_connect login;
  login.user = target_->to.user;
  login.pass = target_->to.pass;
  login.tls_required = target_->with_tls;
  login.name = self.server_id;
  login.gateway = self.gateway;
  port_.write("CONNECT " + encode_peer_connect(login) + "\r\n");
  send_info(self);
  // Its PONG confirms the login, and gives queue groups a first distance.
  port_.write(ping_line);
}

// -- input ----------------------------------------------------------------------------------------

size_t gateway_core::on_bytes(std::string_view in, nanos now) {
  const size_t size = in.size();
  needed_ = 0;
  heartbeat_.on_input();
  for (peer_op op; state_ != state::closed && !is_waiting();) {
    next_peer_op(in, limits_, op);
    if (op.kind == peer_op_kind::need_more) {
      needed_ = op.needed;
      break;
    }
    if (op.kind != peer_op_kind::violation) {
      in.remove_prefix(op.consumed);
      if (op.kind == peer_op_kind::message && is_open()) [[likely]]
        on_message(op);
      else dispatch(op, now);
    } else if (constexpr char tls_record = 0x16; !is_open() && in.starts_with(tls_record)) {
      port_.log_error("The other server begins with TLS, and this one has no gateway { tls }");
      end(closed_reason::tls_handshake_failure, {});
    } else {
      const violation_effect effect = effect_of(op.error);
      refuse(effect.reason, std::string(effect.err.empty() ? to_text(effect.reason) : effect.err));
    }
  }
  return size - in.size();
}

void gateway_core::dispatch(const peer_op& op, nanos now) {
  using enum peer_op_kind;
  if (op.kind == err) {
    port_.log_error("Gateway Error " + quoted_part(op.argument));
    return end(closed_reason::parse_error, {});
  }
  if (state_ == state::expects_connect) {
    if (op.kind == connect) return on_connect(op.argument);
    return end(closed_reason::authentication_failure, err_text::authorization_violation);
  }
  if (op.kind == info) return on_info(op.argument, now);
  if (!is_open()) return refuse(closed_reason::protocol_violation, "Expected INFO from gateway");
  switch (op.kind) {
  case subscribe:
  case unsubscribe:
  case account_subscribe:
  case account_unsubscribe:
    return on_interest(op);
  case ping:
    return port_.answer_ping();
  case pong:
    heartbeat_.on_pong(now);
    return port_.on_pong();
  default:
    return; // +OK and a second CONNECT change nothing
  }
}

void gateway_core::on_connect(std::string_view json) {
  const result<peer_connect> who = parse_peer_connect(json);
  if (!who) return refuse(closed_reason::protocol_violation, "Malformed CONNECT from gateway");
  if (who->gateway.empty())
    return refuse(closed_reason::incorrect_port, "attempted to connect to gateway port");
  claimed_cluster_ = who->gateway;
  state_ = state::authorizing;
  if (const login_verdict verdict = port_.authorize(*who); verdict != login_verdict::pending)
    authorized(verdict == login_verdict::accepted);
}

void gateway_core::authorized(bool accepted) {
  if (state_ != state::authorizing) return;
  state_ = state::expects_info;
  if (!accepted) {
    port_.log_error("authentication error - Gateway " + quoted_part(claimed_cluster_));
    end(closed_reason::authentication_failure, err_text::authorization_violation);
  } else if (!port_.accepts_cluster(claimed_cluster_)) {
    port_.log_error("Rejecting connection from gateway " + quoted_part(claimed_cluster_));
    end(closed_reason::wrong_gateway,
        "Connection to gateway " + go_quote(own_cluster_) + " rejected");
  }
}

/// Closes the connection if not.
bool gateway_core::names_expected_cluster(const peer_info& info) {
  const std::string& expected = target_ ? target_->cluster : claimed_cluster_;
  if (info.gateway == expected) return true;
  const std::string wanted = quoted_part(expected), found = quoted_part(info.gateway);
  if (!target_) {
    refuse(closed_reason::wrong_gateway, "CONNECT names gateway " + wanted + ", INFO " + found);
  } else if (info.gateway.empty()) {
    refuse(closed_reason::incorrect_port,
           "Attempt to connect to gateway " + wanted + " using wrong port");
  } else {
    port_.log_error("Failing connection to gateway " + wanted + ", remote gateway name is "
                    + found);
    end(closed_reason::wrong_gateway, "Connection from " + go_quote(own_cluster_)
                                          + " rejected, wanted to connect to " + wanted
                                          + ", this is " + found);
  }
  return false;
}

void gateway_core::on_info(std::string_view json, nanos now) {
  const result<peer_info> info = parse_peer_info(json);
  if (!info) return refuse(closed_reason::protocol_violation, "Malformed INFO from gateway");
  if (is_open() && !target_) {
    if (!info->troupe_jetstream.empty()) port_.on_news(*info);
    return;
  }
  if (is_open() && info->gateway_command == gateway_gossip) return port_.on_news(*info);
  if (!names_expected_cluster(*info)) return;
  if (is_open()) return info->gateway_command == 0 ? port_.on_news(*info) : on_mode_switch(*info);
  remote_ = *info;
  state_ = state::introduced;
  heartbeat_.begin({}, now);
  heartbeat_.on_ping_sent(now);
  port_.on_introduction(remote_);
}

void gateway_core::on_mode_switch(const peer_info& info) {
  const bool begins = info.gateway_command == gateway_interest_begins;
  if (!begins && info.gateway_command != gateway_interest_complete) return;
  const std::string account = base64_decode(info.gateway_payload).value_or("");
  if (account.empty())
    return refuse(closed_reason::protocol_violation,
                  std::string("Account absent from receive-all-subscriptions-")
                      + (begins ? "start" : "complete") + " command");
  peer_op step;
  step.kind = peer_op_kind::info;
  step.account = account;
  step.weight = info.gateway_command;
  port_.on_interest(step);
}

void gateway_core::on_interest(const peer_op& change) {
  if (!target_)
    return refuse(closed_reason::protocol_violation,
                  "Received interest from gateway on inbound connection");
  port_.on_interest(change);
}

void gateway_core::on_message(const peer_op& message) {
  if (target_ && message.subject != pace_subject)
    return refuse(closed_reason::protocol_violation,
                  "Received RMSG from gateway on outbound connection");
  if (message.leaf && !remote_.go.starts_with(troupe_runtime))
    return refuse(closed_reason::protocol_violation, "Received LMSG from gateway");
  port_.on_message(message);
}

// -- output ---------------------------------------------------------------------------------------

void gateway_core::send_info(const peer_info& info) {
  if (state_ != state::closed) port_.write("INFO " + encode_peer_info(info) + "\r\n");
}

void gateway_core::refuse(closed_reason why, const std::string& text) {
  port_.log_error(text);
  end(why, text);
}

void gateway_core::end(closed_reason why, std::string_view err) {
  if (std::exchange(state_, state::closed) == state::closed) return;
  handshake_ends_ = nanos::max();
  if (!err.empty()) port_.write(err_line(err));
  port_.close(why);
}

void gateway_core::on_deadline(nanos now) {
  using step = links::heartbeat_core::step;
  if (now < deadline()) return;
  if (is_open()) {
    const step next = heartbeat_.on_deadline(now);
    if (next == step::ping) port_.write(ping_line);
    if (next == step::stale) end(closed_reason::stale_connection, err_text::stale_connection);
  } else if (target_) {
    port_.log_error("No INFO from gateway " + go_quote(target_->cluster) + " at "
                    + target_->to.address + "; check the port, and whether it requires TLS");
    end(closed_reason::stale_connection, {});
  } else {
    end(closed_reason::authentication_timeout, err_text::authentication_timeout);
  }
}

} // namespace troupe::gateway
