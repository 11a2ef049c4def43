#include "actors/cluster/route_protocol.hpp"

#include <caf/send.hpp>

#include <utility>

#include "actors/auth/certificate_map.hpp"
#include "actors/auth/signature.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/peer/publish_group.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::cluster {
namespace {

class route_filter final : public links::link_filter {
public:
  route_filter(route_permissions_ptr rules, api_border border,
               std::shared_ptr<const migration_border> migration, bool is_troupe)
      : rules_(std::move(rules)), border_(border), migration_(std::move(migration)),
        is_troupe_(is_troupe) {}

  bool is_restricted() const override { return rules_ || border_ != api_border::open; }
  bool has_permissions() const override { return rules_ != nullptr; }
  bool may_announce(std::string_view filter) const override {
    // A sender must not stamp its publishes unless the receipts get back to it.
    if (rules_ && filter.starts_with(probe_prefix) && !rules_->exports(receipt_subject(1)))
      return false;
    return links::may_cross_inward(border_, filter) && (!rules_ || rules_->imports(filter));
  }
  bool may_send(std::string_view account, std::string_view subject,
                std::string_view queue) const override {
    return links::may_cross_outward(border_, subject, {}) && links::may_reach_group(border_, queue)
           && (!migration_ || migration_->lets_out(account, subject))
           && (!rules_ || rules_->exports_message(subject));
  }
  bool may_trace_to(std::string_view subject) const override {
    return !rules_ || rules_->imports(subject);
  }
  bool keeps_interest(std::string_view filter, std::string_view) const override {
    // A route brings only the interest of its own server: here that of a client or a leaf node.
    if (!is_troupe_ && is_private_subject(filter)) return false;
    if (rules_ && filter.starts_with(probe_prefix) && !rules_->imports(receipt_subject(1)))
      return false;
    return links::may_cross_outward(border_, filter, {}) && (!rules_ || rules_->exports(filter));
  }
  bool takes_interest(peer_op& change) override {
    if (change.kind != peer_op_kind::subscribe || keeps_interest(change.subject, change.queue))
      return true;
    log::debug("Can not export {}, ignoring remote subscription request", go_quote(change.subject));
    return false;
  }

private:
  route_permissions_ptr rules_;
  api_border border_;
  std::shared_ptr<const migration_border> migration_;
  bool is_troupe_;
};

/// Nobody signs it, but nats-server sends one.
peer_info with_nonce(peer_info self) {
  self.nonce = fresh_nonce();
  return self;
}

peer_connect route_login_of(const peer_info& self, const route_address& to) {
  peer_connect who;
  who.user = to.user;
  who.pass = to.pass;
  who.tls_required = self.tls_required;
  who.headers = self.headers;
  who.name = self.server_id;
  who.cluster = self.cluster;
  who.cluster_dynamic = self.cluster_dynamic;
  who.lnoc = self.lnoc;
  who.lnocu = self.lnocu;
  who.ln = self.ln;
  return who;
}

} // namespace

route_protocol::route_protocol(links::link_connection& connection, parts own)
    : core_protocol(connection), parts_(std::move(own)), settings_(parts_.rules->route),
      core_(*this, settings_) {}

void route_protocol::start() {
  log::info("{} - Route connection created{}", label(),
            parts_.dialed ? " (" + parts_.dialed->address + ")" : "");
  connection().open(settings_);
}

void route_protocol::on_open() {
  const peer_info self = with_nonce(*std::exchange(parts_.self, nullptr));
  if (parts_.dialed) core_.greet(route_login_of(self, *parts_.dialed), self, now());
  else core_.greet(self, now());
}

login_verdict route_protocol::authorize(const peer_connect& who) {
  const topology_settings& cluster = parts_.rules->topology;
  const tls_context* const tls = parts_.rules->tls.get();
  const tls_session* const session = connection().tls();
  const login_verdict verdict = connection().workers().check_login(
      connection().self(), {cluster.user, cluster.pass, cluster.routes}, tls, session, who);
  if (verdict == login_verdict::refused && tls != nullptr && tls->options().verify_and_map
      && session != nullptr && session->identity)
    log_error("The certificate is of " + certificate_map::names_in(*session->identity)
              + ", and none of them is the user of cluster { authorization }");
  return verdict;
}

void route_protocol::connected(const peer_connect& who) {
  caf::anon_send(parts_.supervisor,
                 route_login{connection().id(), std::make_shared<const peer_connect>(who)});
}

void route_protocol::on_cluster_name(const peer_info& of) {
  const auto who = std::make_shared<peer_connect>(route_login_of(of, {}));
  caf::anon_send(parts_.supervisor, route_login{connection().id(), who, false});
}

void route_protocol::introduce(const peer_info& who) {
  caf::anon_send(parts_.supervisor,
                 route_introduced{connection().id(), std::make_shared<const peer_info>(who)});
}

void route_protocol::news(const peer_info& info) {
  connection().report(parts_.supervisor,
                      route_info{connection().id(), std::make_shared<const peer_info>(info)});
}

void route_protocol::answered() {
  connection().report(parts_.supervisor, route_pong{connection().id()});
}

/// A private message from nats-server is a client's, unless a gateway may have brought it there,
/// or a migration has asked for it.
void route_protocol::deliver(const peer_op& message) {
  if (is_private_subject(message.subject) && !core_.is_troupe() && !parts_.rules->has_gateways
      && !(migration_ && message.subject.starts_with(migration_inbox_prefix)))
    return;
  if (migration_ && message.header_bytes > 0
      && !migration_->lets_in(message.account.empty() ? account_ : message.account, message.subject,
                              message.payload))
    return;
  if (links::may_cross_inward(border_, message.subject)) connection().take_message(message);
}

links::filter_maker route_protocol::filter() const {
  return [this] {
    return std::make_unique<route_filter>(parts_.rules->permissions, border_, migration_,
                                          core_.is_troupe());
  };
}

void route_protocol::on(const route_admission_ptr& admission) {
  account_ = admission->slot.account;
  core_.admit(admission->slot, with_nonce(admission->self));
  log::debug("{} - Registering remote route {}{}", label(), go_quote(admission->role.server_id),
             admission->slot.account.empty() ? ""
                                             : " for account " + go_quote(admission->slot.account));
  links::link_role role = admission->role;
  role.name = core_.peer_name();
  role.understands = core_.understands();
  role.is_troupe = core_.is_troupe();
  role.traces = core_.traces();
  connection().attach(role, filter());
}

void route_protocol::on(const links::set_border& order) {
  const api_border before = std::exchange(border_, order.border);
  if (before == border_) return;
  migration_ = border_ == api_border::migrating ? order.migration : nullptr;
  if (before == api_border::closed) core_.end(closed_reason::route_removed, {});
  else connection().restrict(filter());
}

/// Routes keep the certificates that they began with, unless those are no longer welcome.
void route_protocol::on(const cluster_rules_ptr& rules) {
  const cluster_rules_ptr before = std::exchange(parts_.rules, rules);
  settings_ = rules->route;
  connection().configure(settings_);
  if (before->route.compression != settings_.compression) core_.renew_compression();
  const tls_session* const session = connection().tls();
  if (session != nullptr && rules->tls && !session->peers.empty()
      && !rules->tls->accepts_key(session->peers[0].spki_sha256))
    core_.end(closed_reason::tls_handshake_failure, {});
  const route_permissions_ptr &old = before->permissions, &fresh = rules->permissions;
  if (old && fresh ? *old != *fresh : old != fresh) connection().restrict(filter());
}

void route_protocol::log_error(std::string_view text) {
  log::error("{} - {}", label(), text);
  last_error_ = text;
}

void route_protocol::on_end(closed_reason why) {
  log::info(
      "{} - Router connection closed: {}", label(),
      links::closing_text(why, core_.peer_name(), parts_.dialed ? parts_.dialed->address : ""));
  parts_.supervisor = nullptr;
}

void route_protocol::describe(links::link_status& to) const {
  to.compression = to_text(core_.compression());
  to.last_error = last_error_;
}

} // namespace troupe::cluster
