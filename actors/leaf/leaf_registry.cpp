#include "actors/leaf/leaf_registry.hpp"

#include <algorithm>

#include "actors/auth/callout_core.hpp"
#include "actors/leaf/leaf_report.hpp"
#include "actors/observe/audit.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/host_port.hpp"

namespace troupe::leaf {
namespace {

/// The limit is one for the whole cluster.
bool exceeds_limit(const routing::account& account, int64_t more) {
  const int64_t most = account.rules()->limits.max_leafnodes;
  return most >= 0 && account.leafs() + account.leafs_elsewhere() + more > most;
}

bool limits_groups(const std::optional<config::permissions>& user) {
  return user && user->subscribe && names_a_group(user->subscribe->allow, user->subscribe->deny);
}

/// Seconds of the wall clock as a time of the reactor; never for 0.
nanos steady_time_of(int64_t wall_s) {
  constexpr int64_t century_s = int64_t{100} * 365 * 24 * 3600;
  if (wall_s == 0) return nanos::max();
  return reactor::current()->now()
         + std::chrono::seconds(
             std::clamp<int64_t>(wall_s - observe::wall_seconds(), 0, century_s));
}

} // namespace

void leaf_registry::refuse(leaf_member& link, closed_reason why, std::string_view text) {
  if (!link.is_closing) link.complain(std::string(text));
  end(link, why, text);
}

void leaf_registry::conclude_login(leaf_member& link, const auth_decision& verdict) {
  const std::string from = join_host_port(link.address.ip, link.address.port);
  const std::string leaf_name = "leaf:" + link.peer->name;
  if (verdict.what == auth_decision::outcome::accepted) {
    observe::audit({verdict.user->identity, link.shown_user, from,
                    account_of(*rules_, *verdict.user), "login", leaf_name});
    link.user = verdict.user;
    if (const auto fault = fault_of(*link.peer, self_->cluster, rules_->settings.min_version))
      return refuse(link, fault->reason, fault->text);
    return join(link, account_of(*rules_, *verdict.user));
  }
  node_.counters[reactor::current()->index()]->auth_errors.add(1);
  const std::string user = nkey_id(link.shown_user);
  const std::string why = verdict.why.empty() ? std::string(to_text(verdict.reason)) : verdict.why;
  observe::audit({{}, user, from, {}, "login", leaf_name, why});
  link.complain("authentication error" + (user.empty() ? "" : " - User " + go_quote(user)));
  if (names_post_quantum_refusal(verdict.why)) link.complain("Login refused: " + verdict.why);
  else log::debug("{} - Login refused: {}", link.label(), verdict.why);
  observe::incident event;
  event.category = to_text(verdict.reason);
  event.reason = verdict.why;
  event.user = user;
  event.client_name = link.peer->name;
  event.ip = link.address.ip;
  observe::record_incident(std::move(event));
  const bool has_hearer = !verdict.heard_by.empty();
  const routing::account_ptr hearer =
      node_.accounts->find(has_hearer ? verdict.heard_by : routing::global_account);
  if (node_.events && hearer)
    node_.events->refused(as_connection(link), verdict.reason, *hearer,
                          has_hearer ? verdict.why : to_text(verdict.reason));
  end(link, verdict.reason, err_text::authorization_violation);
}

void leaf_registry::settle_conflicts(leaf_member& link, const std::string& account_name) {
  const auto account = members_.find(account_name);
  if (account == members_.end()) return;
  const leaf_peer& peer = *link.peer;
  for (const auto& [id, other] : account->second) {
    const leaf_peer& known = *other->peer;
    if (other->is_dialed() || known.cluster != peer.cluster) continue;
    if (link.is_dialed()) {
      if (peer.cluster.empty() || known.is_hub) continue;
      link.is_closing = true;
      return leaf_links::tell(link, leaf_change{leaf_loop_found{account_name}});
    } else if (!peer.name.empty() && !peer.account.empty() && known.name == peer.name
               && known.account == peer.account) {
      constexpr closed_reason why = closed_reason::duplicate_remote_leafnode;
      refuse(*other, why, to_text(why));
      log::warn("{} - Replacing connection from same server", link.label());
      return leave(*other);
    }
  }
}

void leaf_registry::join(leaf_member& link, const std::string& account_name) {
  const routing::account_ptr account = node_.accounts->find(account_name);
  if (!account) {
    link.complain("Unable to lookup account " + account_name);
    return end(link, closed_reason::missing_account, err_text::account_registration);
  }
  if (node_.lame_duck) return end(link, closed_reason::server_shutdown, {});
  settle_conflicts(link, account_name);
  if (exceeds_limit(*account, 1))
    refuse(link, closed_reason::max_account_connections_exceeded,
           err_text::max_account_connections);
  if (link.is_closing) return;
  link.account = account;
  members_[account_name][link.id] = &link;
  ++size_;
  account->add_leafs(1);
  apply_bounds(link);
  const std::string& domain = link.peer->domain;
  const auto user = link.user ? listed_permissions(*link.user) : std::nullopt;
  link.border = border_of(*rules_, account_name, *link.peer, user);
  leaf_links::tell(link, std::make_shared<const leaf_admission>(leaf_admission{
                             account_name, account->is_system(), user, link.border}));
  if (link.is_dialed() && account->is_system()) node_.roster.set_uplink(link.border.replicates);
  if (link.border.replicates)
    log::info("{} - Extending JetStream domain {} as System Account connected from server {}",
              link.label(), go_quote(domain), go_quote(link.peer->name));
  else if (domain != rules_->self.domain)
    log::info("{} - JetStream using domains: local {}, remote {}", link.label(),
              go_quote(rules_->self.domain), go_quote(domain));
  else if (account->is_system() && (rules_->self.jetstream || !domain.empty()))
    log::warn("{} - JetStream not extended: give each side a domain of its own, or see "
              "docs/guides/regions.md",
              link.label());
  if (!node_.events) return;
  node_.events->connected(as_connection(link));
  node_.events->account_changed(*account);
}

void leaf_registry::apply_bounds(leaf_member& link) {
  const config::server_options& server = *rules_->server;
  const config::account_limits account = link.account->rules()->limits;
  const user_rules nobody;
  const user_rules& user = link.user ? *link.user : nobody;
  leaf_limits limits;
  limits.max_subscriptions =
      narrower_limit(server.max_subscriptions > 0 ? server.max_subscriptions : no_limit,
                     narrower_limit(account.max_subscriptions, user.max_subscriptions));
  limits.bounds = {
      narrower_limit(server.max_payload, narrower_limit(account.max_payload, user.max_payload)),
      steady_time_of(user.expires_at_s), steady_time_of(user.account_expires_at_s)};
  leaf_links::tell(link, leaf_change{limits});
}

void leaf_registry::renew_user(leaf_member& link) {
  const authenticator& auth = authenticator_of(*rules_, link.is_websocket);
  user_rules_ptr now = auth.renewed(*link.user);
  if (!now) {
    const session_ending how = auth.ending_of(*link.user);
    return end(link, how.reason, how.err);
  }
  if (const auto fault = proxy_fault(*rules_, link.proxy_key, now->proxy_required))
    return end(link, *fault, err_text::authorization_violation);
  if (account_of(*rules_, *now) != link.account->name())
    return end(link, closed_reason::client_closed, {});
  const auto before = listed_permissions(*link.user), after = listed_permissions(*now);
  if (before != after) {
    // Troupe chooses the form of its offers when it connects.
    const bool must_dial_again =
        link.peer->is_troupe && limits_groups(before) != limits_groups(after);
    if (must_dial_again || !takes_nothing_away(before, after))
      return end(link, closed_reason::client_closed, {});
    leaf_links::tell(link, leaf_change{leaf_widening{after}});
    log::info("{} - Permissions widened{}", link.label(),
              link.peer->is_troupe ? "" : "; the leaf node learns of them when it connects again");
  }
  link.user = std::move(now);
}

void leaf_registry::renew(leaf_member& link) {
  if (!link.is_open()) return;
  const routing::account_ptr& account = link.account;
  if (link.user) renew_user(link);
  if (node_.accounts->find(account->name()) != account
      || !rules_->client_auth->has_account(account->name()))
    end(link, closed_reason::missing_account, {});
  const auto user = link.user ? listed_permissions(*link.user) : std::nullopt;
  if (border_of(*rules_, account->name(), *link.peer, user) != link.border)
    end(link, closed_reason::client_closed, {});
  if (exceeds_limit(*account, 0))
    refuse(link, closed_reason::max_account_connections_exceeded,
           err_text::max_account_connections);
  if (link.is_open()) apply_bounds(link);
  else leave(link);
}

void leaf_registry::leave(leaf_member& link) {
  const auto account = members_.find(link.account->name());
  if (account == members_.end() || account->second.erase(link.id) == 0) return;
  if (account->second.empty()) members_.erase(account);
  --size_;
  link.account->add_leafs(-1);
}

void leaf_registry::on_end(leaf_member& link, closed_reason why) {
  if (!link.account) return;
  leave(link);
  if (!node_.events || why == closed_reason::server_shutdown) return;
  node_.events->disconnected(as_closed_connection(link, why));
  node_.events->account_changed(*link.account);
}

} // namespace troupe::leaf
