#include "actors/main/access_command.hpp"

#include <algorithm>
#include <format>

#include "actors/auth/issuer_fetch.hpp"
#include "actors/auth/role_core.hpp"
#include "actors/auth/tagged_roles.hpp"
#include "actors/auth/token_user.hpp"
#include "config/load.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

struct access_report {
  user_rules user;
  std::vector<std::string> rules, notes;

  bool is_unrestricted() const { return user.token && !user.roles; }
};

using access_lists = std::vector<std::pair<std::string, std::vector<std::string>>>;

/// As `callout_authenticator` decides for a configured user with the right secret.
bool is_left_to_callout(const config::authorization_options& auth, const user_rules& user) {
  if (!auth.callout || std::ranges::count(auth.callout->auth_users, user.name) > 0) return false;
  const auto& accounts = auth.callout->allowed_accounts;
  return accounts.empty() || user.account == config::global_account
         || std::ranges::count(accounts, user.account) > 0;
}

result<access_report> access_of_user(const config::server_options& o, const std::string& name) {
  if (o.operators.enabled())
    return error{errc::not_found, "in operator mode, give the user's JWT with --token-file"};
  const config::authorization_options& auth = o.authorization;
  const auto found = std::ranges::find_if(
      auth.users, [&](const config::user_options& u) { return u.name == name || u.nkey == name; });
  const bool is_listed = found != auth.users.end();
  access_report report;
  report.user.name = name;
  report.user.limit_to(is_listed ? found->perms : auth.default_permissions);
  if (is_listed && !found->account.empty()) report.user.account = found->account;
  if (is_left_to_callout(auth, report.user))
    return error{errc::not_found, "the auth callout decides: give its user JWT with --token-file"};
  if (!is_listed && auth.user != name) return error{errc::not_found, "the file has no such user"};
  if (!is_listed || found->roles.empty()) {
    report.notes.emplace_back("without roles, only permissions limit a user");
    return report;
  }
  const role_core roles(o.identity.roles);
  const auto rights = roles.compile(found->roles);
  if (!rights) return rights.error();
  report.user.roles = *rights;
  if (!roles.claims_of(found->roles).empty())
    report.notes.emplace_back("entries with templates are left out: only tokens have claims");
  return report;
}

result<access_report> access_of_jwt(const config::server_options& o, const user_claims& claims) {
  const auto rules = rules_of(claims, 0, std::nullopt);
  rules->by_callout = !o.operators.enabled();
  rules->account = rules->by_callout ? claims.data.audience : claims.account();
  const role_core roles(o.identity.roles);
  const auto user = add_tagged_roles(rules, roles, config::system_account_of(o));
  if (!user) return error{user.error().code, "the login fails: " + user.error().context};
  access_report report;
  report.user = **user;
  report.notes.emplace_back("not checked: the JWT's signer, expiry and revocation, and the "
                            "permissions of its account or signing key");
  return report;
}

result<access_report> access_of_token(const config::server_options& o, const std::string& path) {
  const auto text = config::read_text_file(path, config::system_environment());
  // That error has the path, which may be the token itself by mistake.
  if (!text) return error{text.error().code, "cannot read the file that --token-file names"};
  if (o.operators.enabled() || o.authorization.callout)
    if (const auto claims = preview_user_jwt(find_decorated_jwt(*text).value_or("")))
      return access_of_jwt(o, *claims);
  const auto grant = explain_token(o, *text);
  if (!grant) return error{grant.error().code, "the login fails: " + grant.error().context};
  access_report report;
  report.user = *grant->user;
  for (const size_t index : grant->rules)
    report.rules.push_back(std::format("{}#{}", grant->issuer, index + 1));
  return report;
}

access_lists lists_of_access(const access_report& report) {
  access_lists out;
  out.emplace_back("rules", report.rules);
  if (const role_rights_ptr& roles = report.user.roles) {
    out.emplace_back("roles", roles->names);
    out.emplace_back("publish", roles->publish);
    out.emplace_back("subscribe", roles->subscribe);
  }
  const auto add = [&](const std::string& name, const auto& rules) {
    if (!rules) return;
    out.emplace_back("permissions." + name + ".allow", rules->allow);
    out.emplace_back("permissions." + name + ".deny", rules->deny);
  };
  if (const auto& permissions = report.user.listed) {
    add("publish", permissions->publish);
    add("subscribe", permissions->subscribe);
  }
  return out;
}

access_lists lists_of_access(const stream_grant& grant) {
  return {{"read", grant.read}, {"write", grant.write}, {"consumers", grant.consumers}};
}

std::string access_as_text(const access_report& report, const role_rights& rights) {
  std::string out = "user: " + go_quote(report.user.name) + "\n";
  const auto add = [&](const access_lists& lists, const char* indent) {
    for (const auto& [name, list] : lists)
      for (size_t i = 0; i < list.size(); ++i)
        out += (i == 0 ? indent + name + ": " : "") + list[i] + (i + 1 < list.size() ? ", " : "\n");
  };
  if (!report.user.identity.empty()) out += "identity: " + go_quote(report.user.identity) + "\n";
  out += "account: " + report.user.account + "\n";
  add(lists_of_access(report), "");
  if (report.is_unrestricted()) out += "unrestricted: true\n";
  if (rights.monitors || report.user.monitors) out += "monitor: true\n";
  for (const stream_grant& grant : rights.streams) {
    out += "stream " + grant.stream + (grant.manages ? "\n  manage: true\n" : "\n");
    add(lists_of_access(grant), "  ");
  }
  for (const std::string& note : report.notes)
    out += "note: " + note + "\n";
  return out;
}

std::string access_as_json(const access_report& report, const role_rights& rights) {
  std::string out;
  json_writer w(out);
  const auto add = [&](const access_lists& lists) {
    for (const auto& [name, list] : lists)
      w.member_if(name, list);
  };
  w.begin_object();
  w.member("user", report.user.name);
  w.member_if("identity", report.user.identity);
  w.member("account", report.user.account);
  add(lists_of_access(report));
  w.member_if("unrestricted", report.is_unrestricted());
  w.member_if("monitor", rights.monitors || report.user.monitors);
  w.key("streams");
  w.begin_object();
  for (const stream_grant& grant : rights.streams) {
    w.key(grant.stream);
    w.begin_object();
    w.member_if("manage", grant.manages);
    add(lists_of_access(grant));
    w.end_object();
  }
  w.end_object();
  w.member_if("notes", report.notes);
  w.end_object();
  return out + "\n";
}

} // namespace

result<std::string> explain_access(const config::operator_command& command) {
  config::server_options base;
  base.allow_unsupported = true;
  const auto loaded = config::load_file(command.config_file, config::system_environment(), base);
  if (!loaded.ok()) return error{errc::malformed, std::string(trim(loaded.to_string(), "\n"))};
  auto report = command.user.empty() ? access_of_token(loaded.options, command.token_file)
                                     : access_of_user(loaded.options, command.user);
  if (!report) return report.error();
  const user_rules& user = report->user;
  if (user.roles && user.listed)
    report->notes.emplace_back("roles and permissions both have to allow an action");
  if (user.listed && user.listed->responses)
    report->notes.emplace_back("with allow_responses, permissions pass only answers and "
                               "permissions.publish.allow");
  const role_rights rights = user.roles ? *user.roles : role_rights{};
  return command.json ? access_as_json(*report, rights) : access_as_text(*report, rights);
}

} // namespace troupe
