#include "actors/node/websocket_setup.hpp"

namespace troupe {

namespace {

using namespace std::chrono_literals;

websocket::upgrade_rules upgrade_rules_of(const config::websocket_options& ws) {
  websocket::upgrade_rules rules;
  rules.compression = ws.compression;
  rules.tls = ws.tls.has_value();
  rules.same_origin = ws.same_origin;
  for (const std::string& text : ws.allowed_origins)
    if (auto parsed = websocket::parse_origin(text)) rules.allowed_origins.push_back(*parsed);
  rules.headers = header_lines(ws.headers);
  rules.jwt_cookie = ws.jwt_cookie;
  rules.user_cookie = ws.user_cookie;
  rules.pass_cookie = ws.pass_cookie;
  rules.token_cookie = ws.token_cookie;
  return rules;
}

} // namespace

result<std::shared_ptr<const websocket_policy>> make_websocket_policy(
  const config::server_options& options, const node_policy& policy, uint16_t port,
  const authenticator_of& make_authenticator) {
  const config::websocket_options& ws = options.websocket;
  if (ws.port == 0) return std::shared_ptr<const websocket_policy>();
  auto own = std::make_shared<websocket_policy>();
  if (auto ok = fill_listener_policy(*own, listener_kind::websocket, policy, make_authenticator); !ok)
    return ok.error();
  own->info = policy.info;
  own->info.host = ws.host;
  own->info.port = port;
  own->info.ip.clear();
  own->info.tls_required = own->info.tls_available = ws.tls.has_value();
  own->info.connect_urls = std::exchange(own->info.ws_connect_urls, {});
  if (ws.ping_interval > 0s) own->settings.ping_interval = ws.ping_interval;
  own->info.auth_required = policy.info.auth_required || config::has_own_login(ws);
  own->upgrade = upgrade_rules_of(ws);
  own->upgrade.leaf_nodes = options.leafnodes.port != 0;
  own->upgrade.mqtt = options.mqtt.port != 0;
  if (ws.handshake_timeout > 0s) own->handshake_timeout = ws.handshake_timeout;
  return std::shared_ptr<const websocket_policy>(std::move(own));
}

} // namespace troupe
