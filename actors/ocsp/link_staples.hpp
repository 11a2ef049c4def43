// Checks the OCSP staple of the peer of a route or a gateway.
//
// A dialed peer with a must-staple certificate must send one. A dialing peer cannot always
// (reactor/staple_exchange.hpp), and in 0.1.0 not all servers had to staple. About such peers
// the responder is asked. A good response stands in for the staple while it is current, or until a
// reload makes a new check. No peer passes without a good status.
#pragma once

#include <stop_token>
#include <string>

#include "actors/reactor/staple_exchange.hpp"
#include "config/security_options.hpp"

namespace troupe {

/// `kind` is "Router" or "Gateway", as in nats-server's errors. `stop` ends requests to responders.
staple_check make_staple_check(const std::string& kind, const config::ocsp_options& options,
                               const std::stop_token& stop);

} // namespace troupe
