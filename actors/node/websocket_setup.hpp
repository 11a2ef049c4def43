// From the websocket block to what the listener and its clients obey.
#pragma once

#include <memory>

#include "actors/node/listener_setup.hpp"
#include "actors/session/node_context.hpp"
#include "config/options.hpp"

namespace troupe {

/// `policy`: what other clients obey, complete. `port`: in use. nullptr without such a listener.
result<std::shared_ptr<const websocket_policy>> make_websocket_policy(
  const config::server_options& options, const node_policy& policy, uint16_t port,
  const authenticator_of& make_authenticator);

} // namespace troupe
