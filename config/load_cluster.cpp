// The cluster block, and the flags that stand for parts of it, -> options.cluster.
#include <algorithm>
#include <charconv>

#include "config/block_view.hpp"
#include "config/cli.hpp"
#include "config/load_context.hpp"
#include "protocol/host_port.hpp"
#include "protocol/peer/route_url.hpp"
#include "protocol/service_url.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe::config {
namespace {

result<void> listen_by_flag(const std::string& text, cluster_options& o) {
  o.user.clear(), o.pass.clear();
  o.port = 0;
  if (text.empty()) return {};
  const bool random = text.ends_with(":-1");
  const std::string url = random ? text.substr(0, text.size() - 2) + "0" : text;
  // No fault quotes the URL: it may hold a password.
  if (const auto fault = find_url_fault(url))
    return error{errc::malformed, "-cluster is no URL: " + std::string(fault->before)};
  const auto at = read_route_url(url);
  if (!at)
    return error{errc::malformed, "-cluster: missing port in address, as in nats://0.0.0.0:6222"};
  if (!at->user.empty() && at->pass.empty())
    return error{errc::malformed, "expected cluster password to be set"};
  const size_t colon = at->address.rfind(':');
  o.host = host_of(at->address);
  o.port = random ? random_port : *read_port(std::string_view(at->address).substr(colon + 1));
  o.user = at->user;
  o.pass = at->pass;
  return {};
}

std::vector<std::string> split_routes(std::string_view list) {
  std::vector<std::string> out;
  while (!list.empty())
    if (const std::string_view one = trim_blanks(take_field(list, ',')); !one.empty())
      out.emplace_back(one);
  return out;
}

} // namespace

std::optional<tls_options> read_peer_tls(load_context& ctx, const block_view& block,
                                         const std::string& whose) {
  // These are no part of TLS between servers, as in the NATS server.
  note_idle_tls_options(ctx, block, whose,
                        {"connection_rate_limit", "handshake_first", "ocsp_peer"});
  return read_silently(ctx, block.at("tls"), [](load_context& quiet, const value& v) {
    return load_tls(quiet, v, tls_user::servers);
  });
}

void load_cluster(load_context& ctx, const std::string& key, const value& v) {
  check_option(ctx, *find_option("", "cluster"), key, v);
  const block_view block(&v, "cluster");
  const block_view login = block.block("authorization", "route_auth");
  cluster_options& o = ctx.options.cluster;
  const host_port address = block.listen_address();
  o.name = block.text("name");
  o.host = address.host;
  o.port = address.port;
  o.user = login.text("user");
  o.pass = login.text("pass");
  o.auth_timeout = login.seconds("timeout");
  if (login.flag("proxy_required"))
    ctx.out.notices.push_back(
        {login.at("proxy_required")->at, "\"proxy_required\" has no effect on routes"});
  o.routes = block.texts("routes");
  o.advertise = block.text("advertise");
  o.no_advertise = block.flag("no_advertise");
  o.connect_retries = block.integer("connect_retries");
  o.connect_backoff = block.flag("connect_backoff");
  o.tls = read_peer_tls(ctx, block, "cluster");
  o.perms = read_silently(ctx, block.at("permissions"), load_permissions);
  if (!o.perms) o.perms = read_silently(ctx, login.at("permissions"), load_permissions);
  o.pool_size = block.integer("pool_size");
  o.accounts = block.texts("accounts");
  o.compression = block.compression();
  o.ping_interval = block.duration("ping_interval");
  o.ping_max = block.integer("ping_max");
  o.write_deadline = block.duration("write_deadline");
  o.write_timeout = block.text("write_timeout");
  if (const auto* fields = v.get<map>())
    for (const auto& [name, field] : *fields)
      if (const auto* row = find_option("cluster", name);
          row != nullptr && row->state != support::built)
        ctx.notice(field, *row);
}

result<void> apply_cluster_flags(const flag_values& flags, server_options& options) {
  cluster_options& o = options.cluster;
  bool listens = o.port != 0 || !o.host.empty();
  bool dials = false;
  for (const auto& [flag, text] : flags) {
    if (flag == "cluster") {
      if (auto good = listen_by_flag(text, o); !good) return good;
      listens = listens || !text.empty();
    } else if (flag == "routes") {
      o.routes = split_routes(text);
      dials = !text.empty();
    } else if (flag == "cluster_name") {
      o.name = text;
    } else if (flag == "cluster_advertise") {
      o.advertise = text;
    } else if (flag == "no_advertise") {
      o.no_advertise = parse_bool(text).value_or(false);
    } else if (flag == "connect_retries") {
      std::from_chars(text.data(), text.data() + text.size(), o.connect_retries);
    }
  }
  if (dials && !listens)
    return error{errc::malformed, "solicited routes require cluster capabilities, e.g. --cluster"};
  return {};
}

cluster_options cluster_with_defaults(const server_options& options) {
  constexpr nanoseconds longest_ping_interval = std::chrono::seconds(30);
  constexpr int64_t usual_pool_size = 3;
  cluster_options o = options.cluster;
  if (o.host.empty()) o.host = "0.0.0.0";
  if (o.auth_timeout <= nanoseconds{}) o.auth_timeout = o.tls ? o.tls->timeout + 1s : 2s;
  if (o.ping_interval <= nanoseconds{}) o.ping_interval = options.ping_interval;
  o.ping_interval = std::min(o.ping_interval, longest_ping_interval);
  if (o.ping_max <= 0) o.ping_max = options.ping_max;
  if (o.write_deadline <= nanoseconds{}) o.write_deadline = options.write_deadline;
  if (o.pool_size == 0) o.pool_size = usual_pool_size;
  return o;
}

} // namespace troupe::config
