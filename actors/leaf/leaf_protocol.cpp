#include "actors/leaf/leaf_protocol.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/auth/signature.hpp"
#include "actors/leaf/leaf_filter.hpp"
#include "actors/observe/logger.hpp"
#include "actors/session/websocket_stage.hpp"
#include "protocol/client/encoder.hpp"
#include "protocol/host_port.hpp"
#include "protocol/jetstream/dead_letter_access.hpp"

namespace troupe::leaf {
namespace {

/// `remote` is within `rules`; nullptr: the connection was accepted.
leaf_settings_ptr settings_of(const leaf_rules_ptr& rules, const remote_rules* remote) {
  return {rules, remote != nullptr ? &remote->settings : &rules->settings};
}

} // namespace

std::string label_of(link_id id, const peer_address& address, bool is_websocket) {
  return join_host_port(address.ip, address.port) + (is_websocket ? " - lid_ws:" : " - lid:")
         + std::to_string(static_cast<uint64_t>(id));
}

leaf_protocol::leaf_protocol(links::link_connection& connection, parts own)
    : core_protocol(connection), parts_(std::move(own)), is_dialed_(parts_.dial != nullptr),
      core_(*this, settings_of(parts_.rules, is_dialed_ ? parts_.dial->remote : nullptr),
            is_dialed_) {}

/// A peer can cause any number of errors: beyond the first few the log gets ever fewer.
void leaf_protocol::log_error(std::string_view text) {
  constexpr size_t longest = 1024, always_logged = 8;
  last_error_ = text.substr(0, longest);
  // The connection's advice about TLS is worded for routes.
  if (const size_t at = last_error_.find("cluster { tls }"); at != std::string::npos)
    last_error_.replace(at, std::string::npos, "its tls block under leafnodes");
  if (++errors_ < always_logged || std::has_single_bit(errors_))
    log::error("{} - {}", label(), last_error_);
}

// -- opening --------------------------------------------------------------------------------------

links::socket_settings leaf_protocol::socket_limits() const {
  const leaf_rules& rules = *parts_.rules;
  links::socket_settings out;
  out.max_control_line = rules.settings.max_control_line;
  out.trace = links::trace_settings::of(*rules.server);
  out.write_deadline = rules.options.write_deadline;
  out.close_when_stuck = rules.options.write_timeout == "close";
  out.holds_nobody = rules.server->no_fast_producer_stall;
  out.max_backlog =
      static_cast<size_t>(std::max<int64_t>(rules.server->max_pending, default_max_pending_bytes));
  return out;
}

void leaf_protocol::start() {
  const leaf_rules& rules = *parts_.rules;
  links::socket_settings settings = socket_limits();
  if (const leaf_dial* const dial = parts_.dial.get()) {
    dialed_address_ = dial->url.address;
    settings.tls_timeout =
        parts_.stages->plan_dialed(*dial->remote, dial->url, dial->names, rules.self.max_payload);
  } else {
    nonce_ = fresh_nonce();
    avoid_double_compression();
    const tls_context_ptr context = is_websocket() ? nullptr : rules.tls;
    settings.tls_timeout = parts_.stages->plan_accepted(context, core_.greeting());
    if (context && context->options().order == config::handshake_order::first_within_delay)
      tls_delay_ends_ = now() + context->options().first_delay;
  }
  connection().open(settings);
}

void leaf_protocol::avoid_double_compression() {
  if (is_websocket() && websocket()->facts().compression) core_.forgo_compression();
}

/// nats-server puts S2 around the frames of WebSocket, and not into them.
void leaf_protocol::compress(compression_mode how) {
  if (!is_websocket()) return connection().compress(how);
  if (s2_below_websocket_ != nullptr) return s2_below_websocket_->set_effort(links::effort_of(how));
  // One INFO may wait, which a fresh socket takes at once.
  if (!connection().flush_now()) return core_.end(closed_reason::write_error, {});
  std::unique_ptr<transport>& lower = websocket()->lower();
  auto stage = make_s2_transport(std::move(lower), {}, links::effort_of(how));
  s2_below_websocket_ = stage.get();
  lower = std::move(stage);
}

void leaf_protocol::on_deadline(nanos at) {
  if (at >= opening_deadline()) return connection().fail_handshake("timeout");
  if (at < tls_delay_ends_) return core_.on_deadline(at);
  tls_delay_ends_ = nanos::max();
  if (parts_.stages->stop_waiting_for_tls()) connection().continue_handshake();
}

void leaf_protocol::report_verdict() const {
  if (peer_verdict_ptr verdict = parts_.stages->take_peer_verdict())
    caf::anon_send(parts_.supervisor, leaf_peer_judged{std::move(verdict)});
}

void leaf_protocol::on_open() {
  report_verdict();
  connection().stages() = std::exchange(parts_.stages, nullptr)->finish();
  tls_delay_ends_ = nanos::max();
  avoid_double_compression();
  core_.begin(now() - connection().opened(), now());
}

void leaf_protocol::on_stage_failure(const std::string& why) {
  report_verdict();
  const bool advises_routes =
      why.find(" routes") != why.npos || why.find("of a cluster") != why.npos;
  log_error(parts_.stages->doing()
            + (": " + why.substr(0, advises_routes ? why.rfind("; ") : why.npos)));
}

// -- the handshake --------------------------------------------------------------------------------

leaf_info leaf_protocol::own_info() {
  leaf_info info = *parts_.self;
  info.client_id = static_cast<uint64_t>(connection().id());
  info.nonce = nonce_;
  return info;
}

void leaf_protocol::sign(leaf_connect& login, std::string_view nonce) {
  const std::unique_ptr<leaf_dial> dial = std::move(parts_.dial);
  login.remote_account = dial->remote->options.account;
  dial->login.add_to(login, nonce);
}

void leaf_protocol::authorize(const leaf_connect& who) {
  const login_place place{static_cast<uint64_t>(connection().id()), connection().address().ip,
                          nonce_, connection().tls(), is_websocket()};
  caf::anon_send(parts_.supervisor, leaf_login{connection().id(), core_.shared_peer(),
                                               std::make_shared<const login_request>(
                                                   login_request_of(*parts_.rules, who, place)),
                                               core_.deadline()});
}

void leaf_protocol::welcomed() {
  caf::anon_send(parts_.supervisor,
                 leaf_welcomed{connection().id(), core_.shared_peer(), is_websocket()});
}

void leaf_protocol::news(const leaf_info& info) {
  connection().report(
      parts_.supervisor,
      leaf_urls{connection().id(), is_websocket() ? info.ws_connect_urls : info.leafnode_urls});
}

// -- orders ---------------------------------------------------------------------------------------

links::filter_maker leaf_protocol::filter() const {
  return [this]() -> std::unique_ptr<links::link_filter> {
    const std::string& there = core_.peer().account;
    if (!is_dialed_ || there.empty() || there == core_.account())
      return std::make_unique<leaf_filter>(core_.shared_permissions());
    return std::make_unique<renaming_leaf_filter>(core_.shared_permissions(), core_.account(),
                                                  there);
  };
}

void leaf_protocol::apply(const leaf_limits& limits) {
  core_.bound(limits.bounds);
  connection().limit_subscriptions(limits.max_subscriptions);
}

void leaf_protocol::on(const leaf_admission_ptr& terms) {
  constexpr nanos ping_spread = std::chrono::milliseconds(200);
  core_.admit(*terms, nanos(connection().random_below(ping_spread.count())), now());
  if (!core_.is_open()) return;
  std::string().swap(nonce_);
  is_of_system_ = terms->is_system;
  const leaf_peer& peer = core_.peer();
  links::link_role settled;
  settled.kind = peer.is_hub ? links::link_kind::hub : links::link_kind::leaf;
  settled.id = static_cast<uint64_t>(connection().id());
  settled.name = peer.name;
  settled.cluster = peer.cluster;
  settled.account = terms->account;
  settled.is_troupe = peer.is_troupe;
  settled.traces = peer.traces;
  settled.headers = peer.headers;
  settled.is_isolated = peer.isolated;
  settled.limits_groups = peer.limits_groups;
  connection().attach(settled, filter());
}

void leaf_protocol::apply(const leaf_renewal& renewal) {
  parts_.rules = renewal.rules;
  if (parts_.dial) parts_.dial->remote = renewal.remote;
  connection().configure(socket_limits());
  const remote_rules* const remote = renewal.remote;
  const tls_context_ptr& context = remote != nullptr ? remote->tls : renewal.rules->tls;
  const tls_session* const session = connection().tls();
  if (session != nullptr && context && (is_dialed_ || !is_websocket())
      && !context->accepts_key(session->peers.empty() ? "" : session->peers[0].spki_sha256))
    return core_.end(closed_reason::tls_handshake_failure, {});
  core_.renew(settings_of(renewal.rules, remote));
}

void leaf_protocol::apply(const leaf_info_ptr& self) {
  const leaf_info_ptr before = std::exchange(parts_.self, self);
  if (is_dialed_) {
    if (self->cluster != before->cluster) core_.end(closed_reason::cluster_name_conflict, {});
  } else if (core_.is_open() && core_.check_peer()) {
    send(leaf_info_line(*self));
  }
}

// -- interest and messages ------------------------------------------------------------------------

void leaf_protocol::deliver(const peer_op& message) {
  if (message.header_bytes <= 0) return check_consumer_call(message, true);
  const auto to =
      claimed_origin(message.payload.substr(0, static_cast<size_t>(message.header_bytes)));
  if (!to || (!to->empty() && core_.permissions().may_receive(*to)))
    return check_consumer_call(message, true);
  peer_op marked = message;
  const std::string payload =
      mark_claimed_origin(message.payload, marked.header_bytes, parts_.rules->self.max_payload);
  marked.payload = payload;
  check_consumer_call(marked, false);
}

void leaf_protocol::check_consumer_call(const peer_op& message, bool is_in_block) {
  if (!may_be_consumer_call(message.subject)) return bind_and_take(message, is_in_block);
  const std::string letters =
      requested_dead_letter(message.subject, message.payload, message.header_bytes);
  if (letters.empty() || core_.permissions().may_receive(letters))
    return bind_and_take(message, is_in_block);
  peer_op marked = message;
  const std::string payload =
      deny_dead_letter(message.payload, marked.header_bytes, parts_.rules->self.max_payload);
  marked.payload = payload;
  bind_and_take(marked, false);
}

/// Services trust `Nats-Request-Info`, so a leaf node speaks for its own account alone. The system
/// account carries requests of all accounts.
void leaf_protocol::bind_and_take(const peer_op& message, bool is_in_block) {
  if (message.header_bytes <= 0 || is_of_system_)
    return connection().take_message(message, is_in_block);
  const auto header_bytes = static_cast<size_t>(message.header_bytes);
  auto rewritten = with_requester_account(message.payload.substr(0, header_bytes), core_.account());
  if (!rewritten) return connection().take_message(message, is_in_block);
  peer_op bound_message = message;
  bound_message.header_bytes = rewritten->empty() ? -1 : static_cast<int32_t>(rewritten->size());
  bound_message.payload = rewritten->append(message.payload.substr(header_bytes));
  connection().take_message(bound_message, false);
}

void leaf_protocol::on_output(const links::output_facts& facts) {
  for (const std::string& reply : facts.replies)
    core_.permissions().on_request(reply, now());
  for (uint32_t i = 0; i < facts.refused_subscriptions; ++i) {
    log_error(err_text::max_subscriptions);
    send(err_line(err_text::max_subscriptions));
  }
  if (facts.probe != 0) core_.probe(facts.probe, now());
  if (facts.has_loop) core_.end_loop(core_.account());
}

// -- the end --------------------------------------------------------------------------------------

void leaf_protocol::on_end(closed_reason why) {
  const bool is_known = is_dialed_ || !core_.account().empty();
  log::info("{} - Leafnode connection closed: {}", label(),
            links::closing_text(why, is_known ? core_.peer().name : "", dialed_address_));
  parts_.supervisor = nullptr;
  core_.end(why, {});
}

void leaf_protocol::describe(links::link_status& to) const {
  to.compression = to_text(core_.compression());
  to.last_error = last_error_;
  to.penalty = core_.penalty();
}

} // namespace troupe::leaf
