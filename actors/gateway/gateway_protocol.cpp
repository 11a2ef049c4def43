#include "actors/gateway/gateway_protocol.hpp"

#include <caf/send.hpp>

#include <utility>

#include "actors/gateway/gateway_filter.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::gateway {

gateway_protocol::gateway_protocol(links::link_connection& connection, parts own)
    : core_protocol(connection), parts_(std::move(own)), settings_(parts_.rules->link),
      core_(*this, settings_, parts_.target) {
  if (own_tls()) settings_.tls_timeout = own_tls()->options().timeout;
}

void gateway_protocol::start() {
  if (const auto& target = parts_.target)
    log::info("{} - Creating outbound gateway connection to {} ({})", label(),
              go_quote(target->cluster), target->to.address);
  else log::info("{} - Processing inbound gateway connection", label());
  connection().open(settings_);
}

const tls_context_ptr& gateway_protocol::own_tls() const {
  return parts_.target ? parts_.rules->tls_towards(parts_.target->cluster) : parts_.rules->tls;
}

/// By the rules of routes, with the addresses of all configured clusters as the known ones.
login_verdict gateway_protocol::authorize(const peer_connect& who) {
  const mesh_settings& mesh = parts_.rules->mesh;
  links::login_rules login{mesh.user, mesh.pass, {}};
  for (const auto& [name, addresses] : mesh.clusters)
    login.routes.insert(login.routes.end(), addresses.begin(), addresses.end());
  return connection().workers().check_login(connection().self(), login, own_tls().get(),
                                            connection().tls(), who);
}

bool gateway_protocol::accepts_cluster(const std::string& name) {
  return may_join(parts_.rules->mesh, name);
}

void gateway_protocol::on_introduction(const peer_info& who) {
  caf::anon_send(parts_.supervisor,
                 gateway_introduced{connection().id(), std::make_shared<const peer_info>(who)});
}

void gateway_protocol::on_news(const peer_info& info) {
  connection().report(parts_.supervisor,
                      gateway_info{connection().id(), std::make_shared<const peer_info>(info)});
}

void gateway_protocol::on_pong() {
  connection().report(parts_.supervisor, gateway_pong{connection().id()});
}

links::filter_maker gateway_protocol::filter() const {
  return [this]() -> std::unique_ptr<links::link_filter> {
    if (!core_.is_outbound())
      return std::make_unique<inbound_filter>(parts_.self->gateway, border_);
    return std::make_unique<outbound_filter>(!core_.remote().gateway_interest_only, border_);
  };
}

void gateway_protocol::on(const links::set_border& order) {
  const api_border before = std::exchange(border_, order.border);
  if (before == border_ || !core_.is_open()) return;
  // A new filter would not know the subjects that an optimistic gateway has refused.
  if (core_.is_outbound()
      && (before == api_border::closed || !core_.remote().gateway_interest_only))
    core_.end(closed_reason::client_closed, {});
  else connection().restrict(filter());
}

void gateway_protocol::on(const gateway_admission& admission) {
  core_.admit(*admission.self);
  if (!core_.is_open()) return;
  const peer_info& remote = core_.remote();
  const bool outbound = core_.is_outbound();
  links::link_role role;
  role.kind = outbound ? links::link_kind::outbound_gateway : links::link_kind::inbound_gateway;
  role.id = static_cast<uint64_t>(connection().id());
  role.name = remote.server_name.empty() ? remote.server_id : remote.server_name;
  role.cluster = remote.gateway;
  role.is_troupe = remote.go.starts_with(troupe_runtime);
  role.drops_stamps = !role.is_troupe;
  role.traces = remote.proto >= trace_protocol;
  role.headers = remote.headers;
  role.is_optimistic = outbound && !remote.gateway_interest_only;
  connection().attach(role, filter());
  log::info("{} - {} {} ({}) registered", label(),
            outbound ? "Outbound gateway connection to" : "Inbound gateway connection from",
            go_quote(remote.gateway), links::logged_name(remote.server_id));
}

void gateway_protocol::on(const gateway_rules_ptr& rules) {
  const gateway_rules_ptr before = std::exchange(parts_.rules, rules);
  settings_.trace = rules->link.trace;
  settings_.holds_nobody = rules->link.holds_nobody;
  connection().configure(settings_);
  // Also in the middle of its handshake: the login may have been checked already.
  if (!core_.is_outbound()
      && (before->mesh.user != rules->mesh.user || before->mesh.pass != rules->mesh.pass))
    core_.end(closed_reason::authentication_failure, {});
  // The reload may have added accounts, of which an optimistic gateway wants the first message.
  if (core_.is_open() && core_.is_outbound() && !core_.remote().gateway_interest_only)
    connection().feed().repeat_interest();
  const tls_session* const session = connection().tls();
  if (own_tls()
      && (session == nullptr || session->peers.empty()
          || !own_tls()->accepts_key(session->peers[0].spki_sha256)))
    core_.end(closed_reason::tls_handshake_failure, {});
}

void gateway_protocol::log_error(std::string_view text) {
  last_error_ = text;
  // The connection's advice on TLS is worded for routes.
  if (const size_t at = last_error_.find("cluster { tls }"); at != std::string::npos)
    last_error_.replace(at, std::string_view("cluster").size(), "gateway");
  log::error("{} - {}", label(), last_error_);
}

void gateway_protocol::on_end(closed_reason why) {
  log::info("{} - Gateway connection closed: {}", label(),
            links::closing_text(why, core_.remote().server_name,
                                parts_.target ? parts_.target->to.address : ""));
  parts_.supervisor = nullptr;
}

} // namespace troupe::gateway
