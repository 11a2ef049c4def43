#include "actors/leaf/leaf_registry.hpp"

#include <algorithm>

#include "actors/auth/callout_core.hpp"
#include "actors/leaf/leaf_report.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/auth/post_quantum.hpp"

namespace troupe::leaf {
namespace {

/// The limit is one for the whole cluster.
bool exceeds_limit(const routing::account& account, int64_t more) {
  const int64_t most = account.rules()->limits.max_leafnodes;
  return most >= 0 && account.leafs() + account.leafs_elsewhere() + more > most;
}

void refuse_as_surplus(leaf_link& link) {
  link.core().refuse(closed_reason::max_account_connections_exceeded,
                     err_text::max_account_connections);
}

/// Seconds of the wall clock as a time of the reactor; never for 0.
nanos steady_time_of(int64_t wall_s) {
  constexpr int64_t century_s = int64_t{100} * 365 * 24 * 3600;
  if (wall_s == 0) return nanos::max();
  return steady_now()
         + std::chrono::seconds(
             std::clamp<int64_t>(wall_s - observe::wall_seconds(), 0, century_s));
}

} // namespace

void leaf_registry::conclude_login(leaf_link& link, const auth_decision& verdict) {
  if (verdict.what == auth_decision::outcome::accepted) {
    link.membership.user = verdict.user;
    if (link.core().check_peer()) join(link, account_of(*rules_, *verdict.user));
    return;
  }
  node_.counters[reactor::current()->index()]->auth_errors.add(1);
  const std::string& user = link.membership.shown_user;
  link.log_error("authentication error" + (user.empty() ? "" : " - User " + go_quote(user)));
  if (names_post_quantum_refusal(verdict.why)) link.log_error("Login refused: " + verdict.why);
  else log::debug("{} - Login refused: {}", link.label(), verdict.why);
  observe::incident event;
  event.category = to_text(verdict.reason);
  event.reason = verdict.why;
  event.user = user;
  event.client_name = link.core().peer().name;
  event.ip = link.host();
  observe::record_incident(std::move(event));
  const bool has_hearer = !verdict.heard_by.empty();
  const routing::account_ptr hearer =
      node_.accounts->find(has_hearer ? verdict.heard_by : routing::global_account);
  if (node_.events && hearer)
    node_.events->refused(as_connection(link), verdict.reason, *hearer,
                          has_hearer ? verdict.why : to_text(verdict.reason));
  link.core().end(verdict.reason, err_text::authorization_violation);
}

void leaf_registry::settle_conflicts(leaf_link& link, const std::string& account_name) {
  const auto account = members_.find(account_name);
  if (account == members_.end()) return;
  const leaf_peer& peer = link.core().peer();
  for (const auto& [id, other] : account->second) {
    const leaf_peer& known = other->core().peer();
    if (other->is_dialed() || known.cluster != peer.cluster) continue;
    if (link.is_dialed()) {
      if (!peer.cluster.empty() && !known.is_hub) return link.core().end_loop(account_name);
    } else if (!peer.name.empty() && !peer.account.empty() && known.name == peer.name
               && known.account == peer.account) {
      constexpr closed_reason why = closed_reason::duplicate_remote_leafnode;
      other->core().refuse(why, to_text(why));
      log::warn("{} - Replacing connection from same server", link.label());
      return leave(*other);
    }
  }
}

void leaf_registry::join(leaf_link& link, const std::string& account_name) {
  const routing::account_ptr account = node_.accounts->find(account_name);
  if (!account) {
    link.log_error("Unable to lookup account " + account_name);
    return link.core().end(closed_reason::missing_account, err_text::account_registration);
  }
  if (node_.lame_duck) return link.core().end(closed_reason::server_shutdown, {});
  settle_conflicts(link, account_name);
  if (exceeds_limit(*account, 1)) refuse_as_surplus(link);
  if (!link.core().is_waiting()) return;
  link.membership.account = account;
  members_[account_name][link.id()] = &link;
  ++size_;
  account->add_leafs(1);
  apply_bounds(link);
  const std::string& domain = link.core().peer().domain;
  const user_rules_ptr& user = link.membership.user;
  link.admit({account_name, account->is_system(), user ? listed_permissions(*user) : std::nullopt,
              border_of(*rules_, account_name, domain)});
  if (domain != rules_->self.domain)
    log::info("{} - JetStream using domains: local {}, remote {}", link.label(),
              go_quote(rules_->self.domain), go_quote(domain));
  else if (account->is_system() && (rules_->self.jetstream || !domain.empty()))
    log::warn("{} - JetStream not extended: give each side a domain of its own", link.label());
  if (!node_.events) return;
  node_.events->connected(as_connection(link));
  node_.events->account_changed(*account);
}

void leaf_registry::apply_bounds(leaf_link& link) {
  const config::server_options& server = *rules_->server;
  const config::account_limits account = link.membership.account->rules()->limits;
  const user_rules nobody;
  const user_rules& user = link.membership.user ? *link.membership.user : nobody;
  link.membership.max_subscriptions =
      narrower_limit(server.max_subscriptions > 0 ? server.max_subscriptions : no_limit,
                     narrower_limit(account.max_subscriptions, user.max_subscriptions));
  link.bound(
      {narrower_limit(server.max_payload, narrower_limit(account.max_payload, user.max_payload)),
       steady_time_of(user.expires_at_s), steady_time_of(user.account_expires_at_s)});
}

void leaf_registry::renew_user(leaf_link& link) {
  leaf_membership& member = link.membership;
  const authenticator& auth = authenticator_of(*rules_, link.is_websocket());
  user_rules_ptr now = auth.renewed(*member.user);
  if (!now) {
    const session_ending how = auth.ending_of(*member.user);
    return link.core().end(how.reason, how.err);
  }
  if (const auto fault = proxy_fault(*rules_, member.proxy_key, now->proxy_required))
    return link.core().end(*fault, err_text::authorization_violation);
  if (account_of(*rules_, *now) != member.account->name()
      || listed_permissions(*now) != listed_permissions(*member.user))
    return link.core().end(closed_reason::client_closed, {});
  member.user = std::move(now);
}

void leaf_registry::renew(leaf_link& link) {
  leaf_core& core = link.core();
  if (!core.is_open()) return;
  const routing::account_ptr& account = link.membership.account;
  if (link.membership.user) renew_user(link);
  if (node_.accounts->find(account->name()) != account
      || !rules_->client_auth->has_account(account->name()))
    core.end(closed_reason::missing_account, {});
  if (border_of(*rules_, account->name(), core.peer().domain) != core.permissions().border())
    core.end(closed_reason::client_closed, {});
  if (exceeds_limit(*account, 0)) refuse_as_surplus(link);
  if (core.is_open()) apply_bounds(link);
  else leave(link);
}

void leaf_registry::leave(leaf_link& link) {
  const auto account = members_.find(link.membership.account->name());
  if (account == members_.end() || account->second.erase(link.id()) == 0) return;
  if (account->second.empty()) members_.erase(account);
  --size_;
  link.membership.account->add_leafs(-1);
}

void leaf_registry::on_end(leaf_link& link, closed_reason why) {
  if (!link.membership.account) return;
  leave(link);
  if (!node_.events || why == closed_reason::server_shutdown) return;
  observe::connection_snapshot last = as_connection(link);
  last.stop = observe::wall_now();
  last.reason = to_text(why);
  node_.events->disconnected(last);
  node_.events->account_changed(*link.membership.account);
}

} // namespace troupe::leaf
