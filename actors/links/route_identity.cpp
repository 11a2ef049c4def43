#include "actors/links/route_identity.hpp"

#include <algorithm>

#include "actors/auth/certificate_map.hpp"
#include "actors/auth/secret_check.hpp"
#include "protocol/host_port.hpp"
#include "protocol/text.hpp"

namespace troupe::links {
namespace {

/// A `*` stands for a whole first label and nothing else.
bool dns_name_matches(std::string_view name, std::string_view host) {
  if (!name.starts_with('*')) return same_ignoring_case(name, host);
  const auto behind_first_label = [](std::string_view text) {
    return text.substr(std::min(text.find('.'), text.size()));
  };
  return (name.size() == 1 || name[1] == '.')
         && same_ignoring_case(behind_first_label(name), behind_first_label(host));
}

bool names_known_server(const certificate_identity& shown,
                        const std::vector<route_address>& routes) {
  return std::ranges::any_of(routes, [&](const route_address& route) {
    const std::string host = host_of(route.address);
    return std::ranges::any_of(shown.dns_names,
                               [&](const auto& name) { return dns_name_matches(name, host); });
  });
}

bool names_user(const certificate_identity& shown, const std::string& user) {
  const auto is_user = [&](const std::string& name) { return name == user; };
  return !user.empty() && !certificate_map{}.find(shown, is_user).empty();
}

bool goes_by_certificate(const config::tls_options* tls) {
  return tls != nullptr && (tls->verify_and_map || tls->verify_and_check_known_urls);
}

} // namespace

bool checks_hash(const login_rules& rules, const config::tls_options* tls) {
  return !goes_by_certificate(tls) && is_bcrypt_hash(rules.pass);
}

bool may_be_route(const login_rules& rules, const config::tls_options* tls, const peer_connect& who,
                  const certificate_identity* shown) {
  if (goes_by_certificate(tls)) {
    if (shown == nullptr) return false;
    return (tls->verify_and_check_known_urls && names_known_server(*shown, rules.routes))
           || (tls->verify_and_map && names_user(*shown, rules.user));
  }
  if (rules.user.empty() && rules.pass.empty()) return true;
  const bool known = same_secret(rules.user, who.user);
  if (is_bcrypt_hash(rules.pass))
    return bcrypt_accepts(rules.pass, who.pass, known, bcrypt_cost(rules.pass));
  return same_secret(rules.pass, who.pass) && known;
}

std::vector<std::string> names_of_server(const std::vector<route_address>& routes,
                                         std::string_view address) {
  std::vector<std::string> names{host_of(address)};
  if (!is_ip_address(names[0])) return names;
  for (const route_address& route : routes) {
    std::string host = host_of(route.address);
    if (!is_ip_address(host) && std::ranges::find(names, host) == names.end())
      names.push_back(std::move(host));
  }
  return names;
}

} // namespace troupe::links
