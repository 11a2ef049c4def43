// Whether another server may be a route or a gateway: by its name and password, or by its
// certificate.
//
// Pure. Source of the rules: nats-server's isRouterAuthorized and doTLSHandshake.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/links/link_values.hpp"
#include "config/security_options.hpp"
#include "protocol/auth/distinguished_name.hpp"
#include "protocol/peer/documents.hpp"

namespace troupe::links {

/// The credentials that a connecting server must present.
struct login_rules {
  std::string user, pass; // both empty: nothing
  /// The configured addresses: a certificate may name one of their hosts.
  std::vector<route_address> routes;
};

/// A server that has connected. `tls`: the rules of certificates, nullptr without TLS; `shown`: who
/// its certificate is of, nullptr without one. Takes long if `checks_hash`.
bool may_be_route(const login_rules& rules, const config::tls_options* tls, const peer_connect& who,
                  const certificate_identity* shown);

/// Whether the answer of `may_be_route` depends on a hashed password, and on nothing else but the
/// user.
bool checks_hash(const login_rules& rules, const config::tls_options* tls);

/// The names that the certificate of the server at `address` may have. Gossip mostly gives IP
/// addresses while certificates name hosts, so an IP address also accepts any configured host.
std::vector<std::string> names_of_server(const std::vector<route_address>& routes,
                                         std::string_view address);

} // namespace troupe::links
