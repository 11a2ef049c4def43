#include "config/doubts.hpp"
#include "config/operator_checks.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::config {

std::vector<diagnostic> find_doubtful_options(const server_options& o) {
  std::vector<diagnostic> out;
  const auto say = [&out](std::string text) { out.push_back({{}, std::move(text), false}); };
  const authorization_options& auth = o.authorization;
  const bool operators = o.operators.enabled();
  const bool asks_for_certificates = o.tls && o.tls->verify;
  if (auth.defined && !auth.required() && !operators && !asks_for_certificates)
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
  for (std::string& text : operator_warnings(o.operators))
    say(std::move(text));
  return out;
}

} // namespace troupe::config
