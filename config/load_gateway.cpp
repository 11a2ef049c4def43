// The gateway block -> options.gateway.
#include <algorithm>

#include "config/block_view.hpp"
#include "config/load_context.hpp"

namespace troupe::config {
namespace {

constexpr nanoseconds longest_gateway_ping_interval = 15s;

remote_gateway_options read_remote_gateway(load_context& ctx, const block_view& block) {
  remote_gateway_options remote;
  remote.name = block.text("name");
  remote.urls = block.texts("urls");
  if (block.has("url")) remote.urls.push_back(block.text("url"));
  remote.tls = read_peer_tls(ctx, block, "a remote gateway");
  return remote;
}

} // namespace

void load_gateway(load_context& ctx, const std::string& key, const value& v) {
  check_option(ctx, *find_option("", "gateway"), key, v);
  const block_view block(&v, "gateway");
  const block_view login = block.block("authorization", "route_auth");
  const host_port address = block.listen_address();
  gateway_options& o = ctx.options.gateway;
  o = {};
  o.name = block.text("name");
  o.host = address.host;
  o.port = address.port;
  o.tls = read_peer_tls(ctx, block, "gateway");
  o.user = login.text("user");
  o.pass = login.text("pass");
  o.auth_timeout = login.seconds("timeout");
  if (const value* field = login.at("permissions"))
    ctx.out.notices.push_back({field->at, "\"permissions\" has no effect on gateways"});
  if (const value* field = login.at("proxy_required"))
    ctx.notice(*field, *find_option("route_auth", "proxy_required"), "gateway.authorization");
  for (const block_view& remote : block.blocks("gateways", "remote_gateway"))
    o.gateways.push_back(read_remote_gateway(ctx, remote));
  o.reject_unknown = block.flag("reject_unknown");
  o.advertise = block.text("advertise");
  o.connect_retries = block.integer("connect_retries");
  o.connect_backoff = block.flag("connect_backoff");
  o.write_deadline = block.duration("write_deadline");
  o.write_timeout = block.text("write_timeout");
  o.ping_max = block.integer("ping_max");
  o.ping_interval = block.duration("ping_interval");
}

gateway_options gateway_with_defaults(const server_options& options) {
  gateway_options o = options.gateway;
  if (o.host.empty()) o.host = default_host;
  if (o.auth_timeout <= nanoseconds{}) o.auth_timeout = o.tls ? o.tls->timeout + 1s : 2s;
  if (o.write_deadline <= nanoseconds{}) o.write_deadline = options.write_deadline;
  if (o.ping_max <= 0) o.ping_max = options.ping_max;
  if (o.ping_interval <= nanoseconds{}) o.ping_interval = options.ping_interval;
  o.ping_interval = std::min(o.ping_interval, longest_gateway_ping_interval);
  return o;
}

} // namespace troupe::config
