#include "actors/node/listener_setup.hpp"

namespace troupe {

namespace {

/// Calls `use` with the options of the kind's block.
template <class F>
auto with_block(const config::server_options& options, listener_kind kind, F use) {
  return kind == listener_kind::mqtt ? use(options.mqtt) : use(options.websocket);
}

/// A block's own credentials replace all those of other clients; users and nkeys stay. The TLS
/// blocks stay too: a user whom one listener's certificates may name needs one at each.
template <class Block>
config::server_options with_own_login(config::server_options options, const Block& block) {
  if (!config::has_own_login(block)) return options;
  options.authorization.user = block.user;
  options.authorization.pass = block.pass;
  options.authorization.token = block.token;
  options.authorization.defined = true;
  options.no_auth_user = block.no_auth_user;
  return options;
}

} // namespace

int configured_port(const config::server_options& options, listener_kind kind) {
  return with_block(options, kind, [](const auto& block) { return block.port; });
}

result<bound_socket> listen_for(listener_kind kind, const config::server_options& options, int port,
                                listening when) {
  const std::string host = with_block(options, kind, [](const auto& block) { return block.host; });
  auto bound = bind_socket(host, port, when);
  if (!bound)
    return error{bound.error().code, std::string("Unable to listen for ")
                                         + (kind == listener_kind::mqtt ? "MQTT" : "websocket")
                                         + " connections: " + bound.error().context};
  bound->kind = kind;
  return bound;
}

result<void> fill_listener_policy(listener_policy& own, listener_kind kind,
                                  const node_policy& policy,
                                  const authenticator_of& make_authenticator) {
  const config::server_options& options = *policy.options;
  return with_block(options, kind, [&](const auto& block) -> result<void> {
    if (block.tls) {
      auto tls = make_tls_context(*block.tls, tls_purpose::clients, policy.peers);
      if (!tls) return tls.error();
      own.tls = std::move(*tls);
    }
    own.settings = policy.settings;
    if (block.auth_timeout > nanos{}) own.settings.auth_timeout = block.auth_timeout;
    own.auth = policy.auth;
    if (options.operators.enabled()) return {};
    own.auth = make_authenticator(with_own_login(options, block));
    own.settings.auth_required = own.auth->required();
    own.settings.has_no_auth_user = own.auth->admits_silent();
    return {};
  });
}

} // namespace troupe
