#include "http/endpoints/varz.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "actors/observe/snapshot_json.hpp"
#include "config/key_algorithms.hpp"
#include "config/load.hpp"
#include "config/slow_consumer_policy.hpp"
#include "config/version.hpp"
#include "http/render.hpp"
#include "protocol/auth/claims_write.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/peer/route_url.hpp"
#include "protocol/service_url.hpp"

namespace troupe::http {

namespace {

double in_seconds(std::chrono::nanoseconds span) {
  return std::chrono::duration<double>(span).count();
}

void write_empty(json_writer& w, std::string_view name) {
  w.key(name);
  w.begin_object();
  w.end_object();
}

template <class Map>
void write_map(json_writer& w, std::string_view name, const Map& m) {
  w.key(name);
  w.begin_object();
  for (auto& [key, value] : m)
    w.member(key, value);
  w.end_object();
}

void write_identity(json_writer& w, const observe::node_snapshot& node,
                    const config::server_options& options) {
  w.member("server_id", node.server_id);
  w.member("server_name", node.server_name);
  w.member("version", std::string(config::compatible_version));
  w.member("proto", config::protocol_level);
  w.member_if("git_commit", node.git_commit);
  w.member("go", node.runtime);
  w.member("host", node.host);
  w.member("port", node.port);
  w.member_if("auth_required", node.auth_required);
  if (options.tls) {
    w.member_if("tls_required", !options.allow_non_tls);
    w.member_if("tls_verify", options.tls->verify);
    w.member_if("tls_ocsp_peer_verify", options.tls->ocsp_peer && options.tls->ocsp_peer->verify);
  }
  w.member_if("ip", node.ip);
  w.member_if("connect_urls", node.connect_urls);
  w.member_if("ws_connect_urls", node.ws_connect_urls);
}

/// The port in use of a listener, or what was asked for when it is not there.
int port_of(const observe::node_snapshot& node, std::string_view kind, int asked) {
  for (auto& listener : node.listeners)
    if (listener.kind == kind) return listener.port;
  return asked;
}

void write_websocket(json_writer& w, const observe::node_snapshot& node,
                     const config::websocket_options& o) {
  w.key("websocket");
  w.begin_object();
  w.member_if("host", o.host);
  if (o.port != 0) w.member("port", port_of(node, "websocket", o.port));
  w.member_if("advertise", o.advertise);
  w.member_if("no_auth_user", o.no_auth_user);
  w.member_if("jwt_cookie", o.jwt_cookie);
  w.member_if("handshake_timeout", o.handshake_timeout.count());
  w.member_if("auth_timeout", in_seconds(o.auth_timeout));
  w.member_if("no_tls", o.no_tls);
  if (o.tls) {
    w.member_if("tls_map", o.tls->verify_and_map);
    w.member_if("tls_pinned_certs", o.tls->pinned_certs);
  }
  w.member_if("same_origin", o.same_origin);
  w.member_if("allowed_origins", o.allowed_origins);
  w.member_if("compression", o.compression);
  if (o.tls) w.member_if("tls_ocsp_peer_verify", o.tls->ocsp_peer && o.tls->ocsp_peer->verify);
  if (node.websocket_cert_not_after)
    w.member("tls_cert_not_after", format_time(*node.websocket_cert_not_after));
  w.end_object();
}

void write_mqtt(json_writer& w, const observe::node_snapshot& node, const config::mqtt_options& o) {
  w.key("mqtt");
  w.begin_object();
  w.member_if("host", o.host);
  if (o.port != 0) w.member("port", port_of(node, "mqtt", o.port));
  w.member_if("no_auth_user", o.no_auth_user);
  w.member_if("auth_timeout", in_seconds(o.auth_timeout));
  if (o.tls) w.member_if("tls_map", o.tls->verify_and_map);
  if (o.port != 0) w.member("tls_timeout", o.tls ? in_seconds(o.tls->timeout) : 2.0);
  if (o.tls) w.member_if("tls_pinned_certs", o.tls->pinned_certs);
  w.member_if("ack_wait", o.ack_wait.count());
  w.member_if("max_ack_pending", o.max_ack_pending);
  if (o.tls) w.member_if("tls_ocsp_peer_verify", o.tls->ocsp_peer && o.tls->ocsp_peer->verify);
  if (node.mqtt_cert_not_after) w.member("tls_cert_not_after", format_time(*node.mqtt_cert_not_after));
  w.end_object();
}

/// What operators state; their tokens are not shown.
void write_operators(json_writer& w, const std::vector<std::string>& tokens) {
  if (tokens.empty()) return;
  w.key("trusted_operators_claim");
  w.begin_array();
  for (auto& token : tokens)
    if (auto claims = decode_operator_jwt(token)) write_claims(w, *claims);
  w.end_array();
}

void write_proxies(json_writer& w, const std::vector<std::string>& trusted) {
  if (trusted.empty()) return;
  w.key("proxies");
  w.begin_object();
  w.key("trusted");
  w.begin_array();
  for (auto& key : trusted) {
    w.begin_object();
    w.member("key", key);
    w.end_object();
  }
  w.end_array();
  w.end_object();
}

/// Where routes lead, without the logins.
std::vector<std::string> route_addresses(const std::vector<std::string>& urls) {
  std::vector<std::string> out;
  for (auto& url : urls)
    if (auto route = read_route_url(url)) out.push_back(route->address);
  return out;
}

template <class Block>
void write_write_limits(json_writer& w, const Block& block) {
  w.member_if("write_deadline", block.write_deadline.count());
  if (block.write_timeout != "default") w.member_if("write_timeout", block.write_timeout);
}

/// Of gateways and leaf nodes.
template <class Block>
void write_link_listener(json_writer& w, const Block& block, int port) {
  w.member("host", block.host);
  w.member("port", port);
  w.member("auth_timeout", in_seconds(block.auth_timeout));
  w.member("tls_timeout", block.tls ? in_seconds(block.tls->timeout) : 2.0);
  w.member_if("tls_required", block.tls.has_value());
}

void write_gateway(json_writer& w, const observe::gateway_snapshot& state,
                   const config::server_options& options) {
  if (options.gateway.port == 0) return write_empty(w, "gateway");
  const config::gateway_options own = config::gateway_with_defaults(options);
  w.key("gateway");
  w.begin_object();
  w.member("name", own.name);
  write_link_listener(w, own, state.listen_port);
  w.member_if("tls_verify", own.tls.has_value());
  w.member_if("advertise", own.advertise);
  w.member_if("connect_retries", own.connect_retries);
  if (!own.gateways.empty()) {
    w.key("gateways");
    w.begin_array();
    for (const config::remote_gateway_options& remote : own.gateways) {
      const auto known = std::ranges::find(state.remotes, remote.name, &observe::remote_gateway_snapshot::name);
      w.begin_object();
      w.member("name", remote.name);
      if (remote.tls) w.member("tls_timeout", in_seconds(remote.tls->timeout));
      w.member_if("urls", known != state.remotes.end() ? known->urls : route_addresses(remote.urls));
      w.end_object();
    }
    w.end_array();
  }
  w.member_if("reject_unknown", own.reject_unknown);
  write_write_limits(w, options.gateway);
  if (state.cert_not_after) w.member("tls_cert_not_after", format_time(*state.cert_not_after));
  w.end_object();
}

void write_ocsp_verify(json_writer& w, const std::optional<config::tls_options>& tls) {
  w.member_if("tls_ocsp_peer_verify", tls && tls->ocsp_peer && tls->ocsp_peer->verify);
}

void write_leaf_remote(json_writer& w, const config::leaf_remote_options& remote) {
  std::vector<std::string> urls;
  for (const std::string& url : remote.urls)
    urls.push_back(shown_url(url, config::default_leaf_port));
  w.begin_object();
  w.member("local_account", remote.account.empty() ? config::global_account : remote.account);
  if (remote.tls) w.member("tls_timeout", in_seconds(remote.tls->timeout));
  w.member_if("urls", route_addresses(urls));
  if (!remote.deny_exports.empty() || !remote.deny_imports.empty()) {
    w.key("deny");
    w.begin_object();
    w.member_if("exports", remote.deny_exports);
    w.member_if("imports", remote.deny_imports);
    w.end_object();
  }
  write_ocsp_verify(w, remote.tls);
  w.end_object();
}

void write_leaf(json_writer& w, const observe::leaf_snapshot& state, const config::server_options& options) {
  const config::leaf_options& own = options.leafnodes;
  w.key("leaf");
  w.begin_object();
  if (own.port != 0) write_link_listener(w, config::leafnodes_with_defaults(options), state.port);
  w.member_if("tls_verify", own.tls && own.tls->verify);
  if (!own.remotes.empty()) {
    w.key("remotes");
    w.begin_array();
    for (const config::leaf_remote_options& remote : own.remotes)
      write_leaf_remote(w, remote);
    w.end_array();
  }
  write_ocsp_verify(w, own.tls);
  write_write_limits(w, own);
  if (state.cert_not_after) w.member("tls_cert_not_after", format_time(*state.cert_not_after));
  w.end_object();
}

void write_cluster(json_writer& w, const observe::cluster_snapshot& cluster,
                   const config::server_options& options) {
  w.key("cluster");
  w.begin_object();
  if (options.cluster.port != 0) {
    auto own = config::cluster_with_defaults(options);
    w.member_if("name", cluster.name);
    w.member("addr", own.host);
    w.member("cluster_port", cluster.port);
    w.member("auth_timeout", in_seconds(own.auth_timeout));
    w.member_if("urls", route_addresses(own.routes));
    w.member("tls_timeout", own.tls ? in_seconds(own.tls->timeout) : 2.0);
    w.member_if("tls_required", own.tls.has_value());
    w.member_if("tls_verify", own.tls.has_value());
    w.member("pool_size", own.pool_size);
    write_write_limits(w, options.cluster);
  } else {
    w.member_if("name", options.gateway.name);
  }
  w.end_object();
}

void write_limits(json_writer& w, const varz_view& view, const config::server_options& o) {
  const observe::node_snapshot& node = view.node;
  w.member("max_connections", o.max_connections);
  w.member_if("max_subscriptions", o.max_subscriptions);
  w.member("ping_interval", o.ping_interval.count());
  w.member("ping_max", o.ping_max);
  w.member("http_host", o.http_host.empty() ? o.host : o.http_host);
  w.member("http_port", o.http_port == 0 ? 0 : port_of(node, "http", o.http_port));
  w.member("http_base_path", o.http_base_path);
  w.member("https_port", o.https_port == 0 ? 0 : port_of(node, "http", o.https_port));
  w.member("auth_timeout", in_seconds(o.authorization.timeout));
  w.member("max_control_line", o.max_control_line);
  w.member("max_connect_line", config::connect_line_bound(o));
  w.member("max_payload", o.max_payload);
  w.member("max_pending", o.max_pending);
  write_cluster(w, view.cluster, o);
  write_gateway(w, view.gateways, o);
  write_leaf(w, view.leafs, o);
  write_mqtt(w, node, o.mqtt);
  write_websocket(w, node, o.websocket);
  if (view.jetstream != nullptr) write_jetstream_block(w, *view.jetstream);
  else write_empty(w, "jetstream");
  w.member("tls_timeout", o.tls ? in_seconds(o.tls->timeout) : 2.0);
  w.member("write_deadline", o.write_deadline.count());
  if (o.write_timeout != config::write_timeout_policy::unset)
    w.member("write_timeout",
             o.write_timeout == config::write_timeout_policy::close ? "close" : "retry");
  if (o.slow_consumer_policy != config::slow_consumer_policy::adaptive)
    w.member("slow_consumer_policy", config::name_of(o.slow_consumer_policy));
}

void write_ocsp_cache(json_writer& w, const observe::ocsp_cache_snapshot& c) {
  w.key("ocsp_peer_cache");
  w.begin_object();
  w.member_if("cache_type", c.type);
  w.member_if("cache_hits", c.hits);
  w.member_if("cache_misses", c.misses);
  w.member_if("cached_responses", c.answers);
  w.member_if("cached_revoked_responses", c.revoked);
  w.member_if("cached_good_responses", c.good);
  w.member_if("cached_unknown_responses", c.unknown);
  w.end_object();
}

void write_process(json_writer& w, const varz_view& view) {
  w.member("start", format_time(view.node.start));
  w.member("now", format_time(view.now));
  w.member("uptime", format_uptime(view.now - view.node.start));
  w.member("mem", view.usage.memory_bytes);
  w.member("cores", view.node.cores);
  w.member("gomaxprocs", view.node.drivers);
  w.member("cpu", view.usage.cpu_percent);
}

void write_traffic(json_writer& w, const observe::reactor_snapshot& sum,
                   const observe::cluster_snapshot& cluster, size_t leafs) {
  w.member("connections", sum.connections);
  w.member("total_connections", sum.total_connections);
  std::set<std::string_view> remotes;
  for (auto& route : cluster.routes)
    remotes.insert(route.remote_id);
  w.member("routes", cluster.routes.size());
  w.member("remotes", remotes.size());
  w.member("leafnodes", leafs);
  w.member("in_msgs", sum.in_msgs);
  w.member("in_bytes", sum.in_bytes);
  w.member("in_client_msgs", sum.in_client_msgs);
  w.member("in_client_bytes", sum.in_client_bytes);
  w.member("out_msgs", sum.out_msgs);
  w.member("out_bytes", sum.out_bytes);
  w.member("out_client_msgs", sum.out_client_msgs);
  w.member("out_client_bytes", sum.out_client_bytes);
  w.member("slow_consumers", sum.slow_consumers.total());
  w.member("stale_connections", sum.stale_connections.total());
  w.member("stalled_clients", sum.stalls);
  w.member("subscriptions", sum.subscriptions);
}

} // namespace

std::span<const feature_flag> known_feature_flags() { return config::feature_flags; }

std::string render_varz(const varz_view& view) {
  static const config::server_options defaults;
  auto& options = view.node.options ? *view.node.options : defaults;
  observe::reactor_snapshot sum;
  for (auto& reactor : view.reactors)
    sum += reactor;
  sum.subscriptions = 0;  // accounts count those of other servers and their imports too
  for (auto& account : view.node.accounts)
    sum.subscriptions += account.subscriptions;
  return document([&](json_writer& w) {
    write_identity(w, view.node, options);
    write_limits(w, view, options);
    write_process(w, view);
    write_traffic(w, sum, view.cluster, view.leafs.links.size());
    write_map(w, "http_req_stats", view.http_req_stats);
    w.member("config_load_time", format_time(view.node.config_load_time));
    w.member("config_digest", options.config_digest);
    w.member_if("tags", options.server_tags);
    if (!options.server_metadata.empty()) write_map(w, "metadata", options.server_metadata);
    write_map(w, "feature_flags", config::merged_feature_flags(options.feature_flags));
    w.member_if("system_account", view.node.system_account);
    if (view.pinned_account_fails != 0) w.member("pinned_account_fails", view.pinned_account_fails);
    if (view.node.ocsp_cache) write_ocsp_cache(w, *view.node.ocsp_cache);
    observe::write_kinds(w, "slow_consumer_stats", sum.slow_consumers);
    observe::write_kinds(w, "stale_connection_stats", sum.stale_connections);
    w.key("disk_io_wait_stats");
    w.begin_object();
    for (auto name : {"waiters", "waits", "wait_time", "max_wait_time"})
      w.member(name, 0);
    w.end_object();
    write_operators(w, options.operators.jwts);
    w.member_if("allowed_algorithms", options.allowed_algorithms);
    w.member_if("key_algorithms", config::key_algorithms_in_use(options, view.node.server_id));
    write_proxies(w, options.trusted_proxies);
    if (view.node.tls_cert_not_after)
      w.member("tls_cert_not_after", format_time(*view.node.tls_cert_not_after));
  });
}

} // namespace troupe::http
