// The leafnodes block -> options.leafnodes.
#include <algorithm>

#include "config/block_view.hpp"
#include "config/load_context.hpp"
#include "protocol/service_url.hpp"
#include "protocol/text.hpp"

namespace troupe::config {
namespace {

/// With `~`, `$NAME` and `${NAME}` taken from the environment.
std::string expanded_path(const load_context& ctx, std::string_view path) {
  const auto variable = [&](std::string_view name) {
    return ctx.env && ctx.env->get_env ? ctx.env->get_env(std::string(name)).value_or("") : "";
  };
  std::string out;
  for (size_t at = path.find('$'); at != path.npos; at = path.find('$')) {
    out += path.substr(0, at);
    path.remove_prefix(at + 1);
    const bool braced = path.starts_with('{');
    if (braced) path.remove_prefix(1);
    size_t n = 0;
    while (n < path.size() && (is_letter(path[n]) || is_digit(path[n]) || path[n] == '_'))
      ++n;
    out += n == 0 ? "$" : variable(path.substr(0, n));
    path.remove_prefix(std::min(path.size(), braced ? n + 1 : n));
  }
  out += path;
  return out.starts_with('~') ? variable("HOME") + out.substr(1) : out;
}

std::optional<tls_options> read_leaf_tls(load_context& ctx, const block_view& block) {
  if (const value* field = block.block("tls", "tls").at("connection_rate_limit"))
    ctx.out.notices.push_back({field->at, "\"connection_rate_limit\" has no effect on leaf nodes"});
  return read_silently(ctx, block.at("tls"),
                       [](load_context& quiet, const value& v) { return load_tls(quiet, v); });
}

leaf_remote_options read_leaf_remote(load_context& ctx, const block_view& block) {
  leaf_remote_options o;
  o.urls = block.texts("url");
  o.account = block.text("account");
  o.credentials = expanded_path(ctx, block.text("credentials"));
  o.nkey = block.text("nkey");
  o.tls = read_leaf_tls(ctx, block);
  o.deny_imports = block.texts("deny_imports");
  o.deny_exports = block.texts("deny_exports");
  o.compression = block.compression();
  const block_view proxy = block.block("proxy", "leaf_proxy");
  o.proxy = {proxy.text("url"), proxy.text("username"), proxy.text("password"),
             proxy.duration("timeout"), read_leaf_tls(ctx, proxy)};
  o.first_info_timeout = block.duration("first_info_timeout");
  o.dial_timeout = block.duration("dial_timeout");
  o.no_randomize = block.flag("no_randomize");
  o.hub = block.flag("hub");
  o.ws_compression = block.flag("ws_compression");
  o.ws_no_masking = block.flag("ws_no_masking");
  o.isolate = block.flag("isolate_leafnode_interest");
  o.request_isolation = block.flag("request_isolation");
  o.disabled = block.flag("disabled");
  if (const value* field = block.at("credentials"); field && !o.disabled)
    check_leaf_credentials(ctx, *field, o.credentials);
  o.ignore_discovered_servers = block.flag("ignore_discovered_servers");
  if (const value* field = block.at("jetstream_cluster_migrate"))
    o.migrates_leaders = field->get<map>() != nullptr || block.flag("jetstream_cluster_migrate");
  o.leader_migrate_delay =
      block.block("jetstream_cluster_migrate", "migrate").duration("leader_migrate_delay");
  return o;
}

void read_leaf_logins(load_context& ctx, const block_view& block, leaf_options& o) {
  // A variable that is empty must not leave the port open.
  const auto credential = [&](const block_view& from, std::string_view name) {
    if (const value* field = from.at(name); field && field->get<std::string>())
      ctx.credential(*field);
    return from.text(name);
  };
  o.user = credential(block, "user");
  o.pass = credential(block, "pass");
  o.nkey = block.text("nkey");
  o.account = block.text("account");
  o.proxy_required = block.flag("proxy_required");
  o.auth_timeout = block.seconds("timeout");
  for (const block_view& one : block.blocks("users", "leaf_user")) {
    user_options& user = o.users.emplace_back();
    user.name = credential(one, "user");
    user.password = credential(one, "pass");
    user.account = one.text("account");
    user.proxy_required = one.flag("proxy_required");
  }
}

} // namespace

void load_leafnodes(load_context& ctx, const std::string& key, const value& v) {
  check_option(ctx, *find_option("", "leafnodes"), key, v);
  const block_view block(&v, "leafnodes");
  leaf_options o;
  o.host = block.listen_address().host;
  o.port = block.listen_address().port;
  o.advertise = block.text("advertise");
  o.no_advertise = block.flag("no_advertise");
  read_leaf_logins(ctx, block.block("authorization", "leaf_auth"), o);
  o.tls = read_leaf_tls(ctx, block);
  o.min_version = block.text("min_version");
  o.compression = block.compression();
  o.isolate = block.flag("isolate_leafnode_interest");
  o.reconnect = block.duration("reconnect");
  o.dial_timeout = block.duration("dial_timeout");
  o.write_timeout = block.text("write_timeout");
  o.ping_interval = block.duration("ping_interval");
  o.write_deadline = block.duration("write_deadline");
  o.ping_max = block.integer("ping_max");
  for (const block_view& remote : block.blocks("remotes", "remote_leaf"))
    o.remotes.push_back(read_leaf_remote(ctx, remote));
  ctx.options.leafnodes = std::move(o);
}

leaf_options leafnodes_with_defaults(const server_options& options) {
  // Sums and multiples of these times have to fit.
  const auto fill_time = [](nanoseconds& time, nanoseconds usual) {
    time = std::min<nanoseconds>(time > 0s ? time : usual, 24h * 365);
  };
  leaf_options o = options.leafnodes;
  if (o.host.empty()) o.host = default_host;
  if (o.ping_max <= 0) o.ping_max = options.ping_max;
  fill_time(o.auth_timeout, o.tls ? o.tls->timeout + 1s : 2s);
  fill_time(o.reconnect, 1s);
  fill_time(o.dial_timeout, 1s);
  fill_time(o.ping_interval, options.ping_interval);
  fill_time(o.write_deadline, options.write_deadline);
  for (leaf_remote_options& remote : o.remotes) {
    if (remote.account.empty()) remote.account = global_account;
    fill_time(remote.first_info_timeout, 1s);
    fill_time(remote.dial_timeout, o.dial_timeout);
    fill_time(remote.proxy.timeout, remote.dial_timeout);
  }
  return o;
}

std::string identity_of(const leaf_remote_options& remote) {
  std::string out = "urls=[";
  for (const std::string& url : remote.urls)
    out += (out.back() == '[' ? "" : " ") + go_quote(url);
  out += "], account=" + go_quote(remote.account.empty() ? global_account : remote.account);
  if (!remote.credentials.empty()) return out + ", credentials=" + go_quote(remote.credentials);
  return remote.nkey.empty() ? out : out + ", nkey=" + go_quote(remote.nkey);
}

std::string shown_leaf_remote(const leaf_remote_options& remote, int default_port) {
  leaf_remote_options shown = remote;
  for (std::string& url : shown.urls)
    url = shown_url(url, default_port);
  if (!shown.nkey.empty()) shown.nkey = "[REDACTED]";
  return identity_of(shown);
}

} // namespace troupe::config
