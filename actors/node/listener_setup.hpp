// The listeners that have a block of their own, WebSocket and MQTT: their ports, their TLS and
// their logins.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "actors/node/listener.hpp"
#include "actors/session/node_context.hpp"
#include "config/options.hpp"

namespace troupe {

inline constexpr std::array further_listener_kinds{listener_kind::websocket, listener_kind::mqtt};

/// What lets clients in by these options, be it by a service or in a way of the embedder's.
using authenticator_of =
    std::function<std::shared_ptr<const authenticator>(const config::server_options&)>;

/// Of one of the further kinds; 0: there is no such listener.
int configured_port(const config::server_options& options, listener_kind kind);

/// Binds `port` at the host of that kind's block; the error is the Go server's.
result<bound_socket> listen_for(listener_kind kind, const config::server_options& options, int port,
                                listening when = listening::at_once);

/// `policy`: what other clients obey, complete. `own`: a policy for the kind's block.
result<void> fill_listener_policy(listener_policy& own, listener_kind kind,
                                  const node_policy& policy,
                                  const authenticator_of& make_authenticator);

} // namespace troupe
