// The TLS contexts of routes and gateways. They are part of a policy, so that their certificates
// have OCSP staples before the first handshake, and a bad file refuses a reload as a whole.
//
// Reads files: on the thread that starts or reloads the node.
#pragma once

#include <stop_token>
#include <vector>

#include "actors/ocsp/staple_watch.hpp"
#include "actors/session/node_context.hpp"

namespace troupe {

/// Fills in `route_tls`, `gateway_tls` and `remote_gateway_tls` from the policy's options.
result<void> add_link_certificates(node_policy& policy, const std::stop_token& node_stops);

/// All contexts whose certificates `staple_watch` looks after. As in nats-server, those of leaf
/// remotes are left to the hub's `ocsp_peer`.
std::vector<stapled_context> stapled_contexts(const node_policy& policy);

} // namespace troupe
