#include <algorithm>

#include "config/doubts.hpp"
#include "config/operator_checks.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/subject/private_subject.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::config {
namespace {

bool blocks_replication(const std::optional<subject_permission>& rules) {
  if (!rules) return false;
  const std::string all = std::string(private_prefix) + '>';
  const auto touches = [&](const std::string& rule) { return subjects_collide(rule, all); };
  const auto covers = [&](const std::string& rule) { return is_subset_match(all, rule); };
  return std::ranges::any_of(rules->deny, touches)
         || (!rules->allow.empty() && std::ranges::none_of(rules->allow, covers));
}

} // namespace

std::vector<diagnostic> find_doubtful_options(const server_options& o) {
  std::vector<diagnostic> out;
  const auto say = [&out](std::string text) { out.push_back({{}, std::move(text), false}); };
  const authorization_options& auth = o.authorization;
  const bool operators = o.operators.enabled();
  const bool asks_for_certificates = o.tls && o.tls->verify;
  if (auth.defined && !auth.required() && !operators && !asks_for_certificates
      && o.identity.issuers.empty())
    say("authorization names no user, password or token: everybody may connect");
  if (auth.default_permissions && auth.users.empty() && !auth.user.empty())
    say("the permissions in authorization hold for its only user, " + go_quote(auth.user)
        + ", too (nats-server ignores them there)");
  if (auth.default_permissions && auth.users.empty() && !auth.token.empty())
    say("the permissions in authorization hold for clients with its token, too "
        "(nats-server ignores them there)");
  if (operators && o.system_account.empty() && !o.no_system_account)
    say("there is no system account: nobody can manage this server, or push accounts to it "
        "(name one with system_account, or in the operator's JWT)");
  if (const auto& routes = o.cluster.perms;
      o.jetstream && routes
      && (blocks_replication(routes->publish) || blocks_replication(routes->subscribe)))
    say("cluster.permissions do not let $NRG.> pass: JetStream cannot replicate between this "
        "server and others (allow $NRG.> in both import and export)");
  for (std::string& text : operator_warnings(o.operators))
    say(std::move(text));
  return out;
}

} // namespace troupe::config
