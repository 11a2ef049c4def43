// Checks the OCSP staple of the peer of a route or a gateway.
//
// A dialing peer cannot always send one (reactor/staple_exchange.hpp), and a cluster may mix
// servers with and without one. So a responder is asked about a peer without a staple. A good
// response stands in for the staple while it is current, or until a reload makes a new check.
// Only a trusted self-signed certificate passes without a good status: no authority can revoke it.
#pragma once

#include <stop_token>
#include <string>

#include "actors/reactor/staple_exchange.hpp"
#include "config/security_options.hpp"

namespace troupe {

/// `kind` is "Router" or "Gateway", as in nats-server's errors. `stop` ends requests to responders.
staple_check make_staple_check(const std::string& kind, const config::tls_options& own,
                               const config::ocsp_options& options, const std::stop_token& stop);

} // namespace troupe
