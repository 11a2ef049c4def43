#include "actors/leaf/leaf_link.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/auth/signature.hpp"
#include "actors/observe/logger.hpp"
#include "actors/session/websocket_stage.hpp"
#include "protocol/client/encoder.hpp"
#include "protocol/host_port.hpp"
#include "protocol/peer/leaf_request_info.hpp"

namespace troupe::leaf {

leaf_link::leaf_link(leaf_owner& owner, links::link_directory& directory, leaf_opening& stages,
                     std::unique_ptr<transport> socket, leaf_origin origin,
                     const leaf_settings& settings)
    : link_socket(directory, std::move(socket), origin.address.ip, *this), owner_(owner),
      stages_(stages), origin_(std::move(origin)), core_(*this, settings, is_dialed()),
      tls_delay_(tls_delay_over, this) {
  is_restricted_ = true;
}

std::string leaf_link::label() const {
  return join_host_port(host(), origin_.address.port) + (is_websocket() ? " - lid_ws:" : " - lid:")
         + std::to_string(id());
}

/// A peer can cause any number of errors: beyond the first few the log gets ever fewer.
void leaf_link::log_error(std::string_view text) {
  constexpr size_t longest = 1024, always_logged = 8;
  last_error_ = text.substr(0, longest);
  // The socket's advice about TLS is worded for routes.
  if (const size_t at = last_error_.find("cluster { tls }"); at != std::string::npos)
    last_error_.replace(at, std::string::npos, "its tls block under leafnodes");
  if (++errors_ < always_logged || std::has_single_bit(errors_))
    log::error("{} - {}", label(), last_error_);
}

// -- opening --------------------------------------------------------------------------------------

void leaf_link::take_limits(const leaf_rules& rules) {
  max_control_line = rules.settings.max_control_line;
  write_deadline = rules.options.write_deadline;
  close_when_stuck = rules.options.write_timeout == "close";
  max_backlog =
      static_cast<size_t>(std::max<int64_t>(rules.server->max_pending, default_max_pending_bytes));
}

void leaf_link::avoid_double_compression() {
  if (is_websocket() && stages_.websocket()->facts().compression) core_.forgo_compression();
}

/// nats-server puts S2 around the frames of WebSocket, and not into them.
void leaf_link::compress(compression_mode how) {
  if (!is_websocket()) return link_socket::compress(how);
  const s2_writer::effort effort = how >= compression_mode::s2_better ? s2_writer::effort::better
                                   : how == compression_mode::s2_fast ? s2_writer::effort::fast
                                                                      : s2_writer::effort::none;
  if (s2_below_websocket_ != nullptr) return s2_below_websocket_->set_effort(effort);
  at_turn_end(); // one INFO may wait, which a fresh socket takes at once
  if (pending() != 0 || stages_.wants() != 0) return core_.end(closed_reason::write_error, {});
  std::unique_ptr<transport>& lower = stages_.websocket()->lower();
  auto stage = make_s2_transport(std::move(lower), {}, effort);
  s2_below_websocket_ = stage.get();
  lower = std::move(stage);
}

void leaf_link::start_accepted(const leaf_rules& rules, caf::resumable* keeper) {
  take_limits(rules);
  nonce_ = fresh_nonce();
  avoid_double_compression();
  const tls_context_ptr context = is_websocket() ? nullptr : rules.tls;
  tls_timeout = stages_.plan_accepted(context, core_.greeting());
  if (context && context->options().order == config::handshake_order::first_within_delay)
    home_.timers().arm(tls_delay_, home_.now() + context->options().first_delay);
  open(keeper);
}

void leaf_link::start_dialed(const leaf_rules& rules, const remote_rules& remote,
                             const leaf_url& url, const std::vector<std::string>& names,
                             caf::resumable* keeper) {
  take_limits(rules);
  tls_timeout = stages_.plan_dialed(remote, url, names, rules.self.max_payload);
  open(keeper);
}

void leaf_link::tls_delay_over(void* self, nanos) {
  auto& link = *static_cast<leaf_link*>(self);
  if (link.stages_.stop_waiting_for_tls()) link.on_io(0);
}

void leaf_link::report_verdict() {
  if (const peer_verdict_ptr verdict = stages_.take_peer_verdict()) owner_.on_peer_judged(*verdict);
}

void leaf_link::on_open() {
  report_verdict();
  avoid_double_compression();
  core_.begin(home_.now() - opened(), home_.now());
}

void leaf_link::on_stage_failure(const std::string& why) {
  report_verdict();
  const bool advises_routes =
      why.find(" routes") != why.npos || why.find("of a cluster") != why.npos;
  log_error(stages_.doing() + (": " + why.substr(0, advises_routes ? why.rfind("; ") : why.npos)));
}

leaf_info leaf_link::own_info() {
  leaf_info info = owner_.self_info();
  info.client_id = id();
  info.nonce = nonce_;
  return info;
}

void leaf_link::sign(leaf_connect& login, std::string_view nonce) {
  login.remote_account = origin_.local_account;
  std::exchange(origin_.login, {}).add_to(login, nonce);
}

void leaf_link::admit(const leaf_admission& terms) {
  constexpr nanos ping_spread = std::chrono::milliseconds(200);
  core_.admit(terms, nanos(random_below(ping_spread.count())), home_.now());
  const leaf_peer& peer = core_.peer();
  links::link_role settled;
  settled.kind = peer.is_hub ? links::link_kind::hub : links::link_kind::leaf;
  settled.id = id();
  settled.name = peer.name;
  settled.cluster = peer.cluster;
  settled.account = terms.account;
  settled.is_troupe = peer.is_troupe;
  settled.traces = peer.traces;
  settled.headers = peer.headers;
  settled.is_isolated = peer.isolated;
  directory_.add(*this, std::move(settled));
  arm();
}

void leaf_link::bound(const leaf_bounds& bounds) {
  core_.bound(bounds);
  arm();
}

void leaf_link::renew(const leaf_rules& rules, const leaf_settings& settings,
                      const tls_context_ptr& context) {
  take_limits(rules);
  const tls_session* const session = tls();
  if (session != nullptr && context
      && !context->accepts_key(session->peers.empty() ? "" : session->peers[0].spki_sha256))
    return core_.end(closed_reason::tls_handshake_failure, {});
  core_.renew(settings);
}

void leaf_link::on_end(closed_reason why) {
  tls_delay_.cancel();
  core_.end(why, {});
  owner_.on_end(*this, why);
}

// -- interest and messages ------------------------------------------------------------------------

bool leaf_link::change_interest(const peer_op& change) {
  note_activity();
  if (!directory_.on_interest(*this, change)) return false;
  const size_t count = directory_.count_interest(*this, role().account);
  const int64_t most = membership.max_subscriptions;
  if (count <= subscriptions_ || most < 0 || count <= static_cast<size_t>(most)) {
    subscriptions_ = count;
    return true;
  }
  // Only now is it known that the line added a filter, and did not change a weight.
  peer_op undo = change;
  undo.kind = peer_op_kind::unsubscribe;
  log_error(err_text::max_subscriptions);
  send(err_line(err_text::max_subscriptions));
  return directory_.on_interest(*this, undo);
}

/// Services trust `Nats-Request-Info`, so a leaf node speaks for its own account alone. The system
/// account carries requests of all accounts.
void leaf_link::deliver(const peer_op& message) {
  if (!note_message(message)) return;
  if (message.header_bytes <= 0 || membership.account->is_system())
    return directory_.on_message(*this, message);
  const auto header_bytes = static_cast<size_t>(message.header_bytes);
  auto rewritten = with_requester_account(message.payload.substr(0, header_bytes), role().account);
  if (!rewritten) return directory_.on_message(*this, message);
  peer_op bound_message = message;
  bound_message.header_bytes = rewritten->empty() ? -1 : static_cast<int32_t>(rewritten->size());
  bound_message.payload = rewritten->append(message.payload.substr(header_bytes));
  buffer* const block = std::exchange(reading_from_, nullptr);
  directory_.on_message(*this, bound_message);
  reading_from_ = block;
}

bool leaf_link::send_message(const peer_message& line, std::string_view payload,
                             const routing::producer_ref& from) {
  core_.permissions().on_request(line.reply, home_.now());
  const std::string& there = core_.peer().account;
  if (line.header_bytes == 0 || !is_dialed() || there.empty() || there == role().account)
    return link_socket::send_message(line, payload, from);
  auto rewritten =
      with_requester_account(payload.substr(0, line.header_bytes), there, role().account);
  if (!rewritten) return link_socket::send_message(line, payload, from);
  peer_message renamed = line;
  renamed.header_bytes = rewritten->size();
  renamed.total_bytes = rewritten->append(payload.substr(line.header_bytes)).size();
  return link_socket::send_message(renamed, *rewritten, from);
}

} // namespace troupe::leaf
