#include "actors/node/reload_core.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <string_view>

#include "config/duration.hpp"
#include "config/feature_flags.hpp"
#include "config/load.hpp"
#include "config/operator_checks.hpp"
#include "config/option_table.hpp"
#include "config/slow_consumer_policy.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe {

namespace {

using config::option_row;
using config::server_options;

template <size_t N>
bool one_of(std::string_view name, const std::array<std::string_view, N>& names) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

/// What the NATS server calls an option in a refusal: "max_pending" is MaxPending.
std::string field_name(std::string_view option) {
  static constexpr std::pair<std::string_view, std::string_view> irregular[] = {
    {"max_subscriptions", "MaxSubs"},
    {"disable_sublist_cache", "NoSublistCache"},
    {"allow_non_tls", "AllowNonTLS"},
    {"http", "HTTPHost"},
    {"http_port", "HTTPPort"},
    {"https_port", "HTTPSPort"},
    {"http_base_path", "HTTPBasePath"},
    {"resolver_pinned_accounts", "resolverPinnedAccounts"},
  };
  for (auto& [name, field] : irregular)
    if (name == option) return std::string(field);
  std::string out;
  bool upper = true;
  for (char c : option) {
    if (c != '_') out += upper ? static_cast<char>(std::toupper(c)) : c;
    upper = c == '_';
  }
  return out;
}

std::string text_of(bool x) { return x ? "true" : "false"; }
std::string text_of(const std::string& x) { return x; }
std::string text_of(config::nanoseconds x) { return config::format_duration(x); }
template <class Int>
requires std::is_integral_v<Int>
std::string text_of(Int x) { return std::to_string(x); }
std::string text_of(const std::vector<std::string>& x) {
  std::string out = "[";
  for (auto& s : x) out += (out.size() > 1 ? " " : "") + s;
  return out + "]";
}
template <class T>
std::string text_of(const std::map<std::string, T>& x) {
  std::string out = "map[";
  for (auto& [key, v] : x) out += (out.size() > 4 ? " " : "") + key + ":" + text_of(v);
  return out + "]";
}

/// Without the user that stands for everybody where only the system account is defined.
std::string configured_no_auth_user(const server_options& o) {
  return o.no_auth_user_is_ours ? std::string() : o.no_auth_user;
}

/// An option's value as Go prints it. Blocks, which may hold secrets, have none.
std::string value_text(const option_row& row, const server_options& o) {
  if (row.name() == "no_auth_user") return nkey_id(configured_no_auth_user(o));
  if (row.name() == "max_connect_line") return text_of(config::connect_line_bound(o));
  if (row.field.index() != 0)
    return std::visit(
      [&](auto member) -> std::string {
        if constexpr (std::is_same_v<decltype(member), std::monostate>) return {};
        else return text_of(o.*member);
      },
      row.field);
  auto name = row.name();
  if (name == "server_name") return o.server_name;
  if (name == "system_account") return o.system_account;
  if (name == "max_connections") return std::to_string(o.max_connections);
  if (name == "lame_duck_duration") return text_of(o.lame_duck_duration);
  if (name == "lame_duck_grace_period") return text_of(o.lame_duck_grace_period);
  if (name == "http") return o.http_host;
  if (name == "allowed_algorithms") return text_of(o.allowed_algorithms);
  if (name == "slow_consumer_policy") return std::string(config::name_of(o.slow_consumer_policy));
  if (name == "write_timeout") {
    using enum config::write_timeout_policy;
    return o.write_timeout == close ? "close" : o.write_timeout == retry ? "retry" : "default";
  }
  return "[...]";
}

error refuse_change(const std::string& field, const std::string& old_text, const std::string& new_text) {
  return {errc::malformed,
          "config reload not supported for " + field + ": old=" + old_text + ", new=" + new_text};
}

/// Go's %v of a number of seconds.
std::string seconds_text(config::nanoseconds d) {
  double s = std::chrono::duration<double>(d).count();
  std::array<char, 32> text;
  auto [end, ec] = std::to_chars(text.data(), text.data() + text.size(), s);
  return {text.data(), end};
}

void add_authorization_lines(const server_options& before, const server_options& after,
                             std::vector<std::string>& lines) {
  const auto& a = before.authorization;
  const auto& b = after.authorization;
  auto users = [](const config::authorization_options& auth, bool by_key) {
    std::vector<config::user_options> out;
    std::copy_if(auth.users.begin(), auth.users.end(), std::back_inserter(out),
                 [&](auto& user) { return user.nkey.empty() != by_key; });
    return out;
  };
  if (a.user != b.user) lines.push_back("Reloaded: authorization username");
  if (a.pass != b.pass) lines.push_back("Reloaded: authorization password");
  if (a.token != b.token) lines.push_back("Reloaded: authorization token");
  if (a.timeout != b.timeout)
    lines.push_back("Reloaded: authorization timeout = " + seconds_text(b.timeout));
  if (users(a, false) != users(b, false)) lines.push_back("Reloaded: authorization users");
  if (users(a, true) != users(b, true)) lines.push_back("Reloaded: authorization nkey users");
  if (a.callout != b.callout) lines.push_back("Reloaded: authorization callout");
}

void add_tls_lines(const server_options& before, const server_options& after,
                   std::vector<std::string>& lines) {
  lines.push_back(std::string("Reloaded: tls = ") + (after.tls ? "enabled" : "disabled"));
  if (!after.tls) return;
  const config::tls_options none;
  const auto& a = before.tls ? *before.tls : none;
  const auto& b = *after.tls;
  if (a.timeout != b.timeout)
    lines.push_back("Reloaded: tls timeout = " + seconds_text(b.timeout));
  if (a.pinned_certs != b.pinned_certs)
    lines.push_back("Reloaded: " + std::to_string(b.pinned_certs.size()) + " pinned_certs");
  if (a.order != b.order)
    lines.push_back("Reloaded: Client TLS handshake first: "
                    + text_of(b.order != config::handshake_order::after_info));
}

/// Keys of `list` that are not in `other`, as Go's %q of a list.
std::string keys_missing(const std::vector<std::string>& list,
                         const std::vector<std::string>& other) {
  std::string out;
  for (auto& key : list)
    if (std::find(other.begin(), other.end(), key) == other.end())
      out += (out.empty() ? "" : " ") + go_quote(nkey_id(key));
  return out.empty() ? out : "[" + out + "]";
}

void add_proxy_lines(const server_options& before, const server_options& after,
                     std::vector<std::string>& lines) {
  auto removed = keys_missing(before.trusted_proxies, after.trusted_proxies);
  auto added = keys_missing(after.trusted_proxies, before.trusted_proxies);
  if (!removed.empty())
    lines.push_back("Reloaded: proxies trusted keys " + removed + " were removed");
  if (!added.empty()) lines.push_back("Reloaded: proxies trusted keys " + added + " were added");
}

/// Unknown flags are named, so that a misspelt one is noticed.
void add_flag_lines(const server_options& before, const server_options& after,
                    std::vector<std::string>& lines) {
  const std::string start = "Reloaded: feature_flags";
  const size_t earlier = lines.size();
  const auto known = config::merged_feature_flags(before.feature_flags);
  for (auto& [flag, on] : config::merged_feature_flags(after.feature_flags))
    if (known.at(flag) != on) lines.push_back(start + " " + flag + " = " + text_of(on));
  std::string unknown;
  for (auto& [flag, on] : after.feature_flags)
    if (!known.contains(flag)) unknown += (unknown.empty() ? "" : ", ") + flag;
  if (!unknown.empty()) lines.push_back(start + ", unsupported: " + unknown);
  if (lines.size() == earlier) lines.push_back(start);
}

void add_lines(const option_row& row, const server_options& before, const server_options& after,
               std::vector<std::string>& lines) {
  auto name = row.name();
  if (name == "authorization") return add_authorization_lines(before, after, lines);
  if (name == "tls") return add_tls_lines(before, after, lines);
  if (name == "feature_flags") return add_flag_lines(before, after, lines);
  if (name == "proxies") return add_proxy_lines(before, after, lines);
  if (name == "no_auth_user" && configured_no_auth_user(before) == configured_no_auth_user(after)) return;
  if (name == "no_fast_producer_stall")
    return lines.push_back(std::string("Reloaded: fast producers will ")
                           + (after.no_fast_producer_stall ? "not " : "") + "be stalled");
  static constexpr std::pair<std::string_view, std::string_view> words[] = {
    {"server_tags", "Reloaded: tags"},
    {"server_metadata", "Reloaded: metadata"},
    {"accounts", "Reloaded: accounts"},
    {"identity", "Reloaded: identity"},
    {"mappings", "Reloaded: mappings"},
    {"ocsp", "Reloaded: OCSP"},
    {"ocsp_cache", "Reloaded OCSP peer cache"},
    {"websocket", "Reloaded: websocket"},
    {"mqtt", "Reloaded: MQTT"},
    {"cluster", "Reloaded: cluster"},
    {"gateway", "Reloaded: gateway"},
    {"leafnodes", "Reloaded: leafnodes"},
    {"jetstream", "Reloaded: JetStream"},
    {"default_js_domain", "Reloaded: default_js_domain"},
    {"operator", "Reloaded: operator"},
    {"resolver", "Reloaded: resolver"},
    {"resolver_preload", "Reloaded: resolver_preload"},
    {"resolver_tls", "Reloaded: resolver_tls"},
  };
  for (auto& [option, line] : words)
    if (option == name) return lines.push_back(std::string(line));
  auto text = value_text(row, after);
  if (name == "client_advertise") return lines.push_back("Reload: client_advertise = " + text);
  lines.push_back("Reloaded: " + std::string(name) + " = " + text);
}

/// A port that the file leaves to the system stays what it is.
void keep_random_ports(const server_options& current, server_options& next) {
  auto keep = [](int now, int& then) {
    if (then == config::random_port && now != 0) then = now;
  };
  keep(current.port, next.port);
  keep(current.http_port, next.http_port);
  keep(current.https_port, next.https_port);
  keep(current.websocket.port, next.websocket.port);
  keep(current.mqtt.port, next.mqtt.port);
  keep(current.cluster.port, next.cluster.port);
  keep(current.gateway.port, next.gateway.port);
  keep(current.leafnodes.port, next.leafnodes.port);
}

/// The file may name the port that the system chose: that is no change.
void name_bound_ports(server_options& current, const server_options& next, const bound_ports& bound) {
  auto name = [](int& now, int then, int in_effect) {
    if (now == config::random_port && in_effect != 0 && then == in_effect) now = then;
  };
  name(current.port, next.port, bound.client);
  name(current.websocket.port, next.websocket.port, bound.websocket);
  name(current.mqtt.port, next.mqtt.port, bound.mqtt);
  name(current.cluster.port, next.cluster.port, bound.cluster);
  name(current.gateway.port, next.gateway.port, bound.gateway);
  name(current.leafnodes.port, next.leafnodes.port, bound.leaf);
}

/// The address for other servers and a gateway's name stay; the rest of such a block is live.
template <class Block>
result<void> check_link_port(const std::string& kind, const Block& before, const Block& after) {
  const auto host_of = [](const Block& b) { return b.host.empty() ? std::string(config::default_host) : b.host; };
  if (host_of(before) != host_of(after)) return refuse_change(kind + " host", host_of(before), host_of(after));
  if (before.port != after.port)
    return refuse_change(kind + " port", std::to_string(before.port), std::to_string(after.port));
  if constexpr (std::is_same_v<Block, config::gateway_options>)
    if (before.name != after.name) return refuse_change(kind + " name", before.name, after.name);
  // The other servers of the cluster hear this address only when a route is made.
  if (kind == "gateway" && before.advertise != after.advertise)
    return refuse_change("gateway advertise", before.advertise, after.advertise);
  if (!after.advertise.empty())
    if (auto good = config::parse_advertise(after.advertise); !good)
      return error{errc::malformed, "invalid " + field_name(kind) + ".Advertise value of " + after.advertise
                                      + ", err=" + good.error().context};
  return {};
}

/// While JetStream stays on, its storage may grow and the limits of new assets may change.
result<void> check_jetstream(const server_options& before, const server_options& after) {
  if (!before.jetstream || !after.jetstream) return {};
  const auto refuse = [](const std::string& what) {
    return error{errc::malformed, "config reload not supported for " + what};
  };
  using js = config::jetstream_options;
  const js &a = before.js, &b = after.js;
  if (before.store_dir != after.store_dir) return refuse("jetstream storage directory");
  for (auto limit : {&js::max_memory, &js::max_storage}) {
    if (a.*limit == b.*limit) continue;
    if (a.*limit < 0)
      return refuse("jetstream dynamic max memory and store: restart the server to add max_mem or max_file");
    if (b.*limit < 0) return refuse("jetstream max memory and max store");
    if (b.*limit < a.*limit) return refuse("decreasing jetstream max memory and store");
  }
  if (a.domain != b.domain) return refuse_change("JetStreamDomain", a.domain, b.domain);
  const std::pair<const char*, bool> fixed[] = {
    {"scrub_interval", a.scrub_interval != b.scrub_interval},
    {"index_cache", a.index_cache != b.index_cache},
    {"cold_storage", before.cold != after.cold},
    {"sync_interval", a.sync_interval != b.sync_interval},
    {"extension_hint", a.extension != b.extension},
    {"strict", a.strict != b.strict},
    {"max_buffered_msgs", a.max_buffered_msgs != b.max_buffered_msgs},
    {"max_buffered_size", a.max_buffered_size != b.max_buffered_size},
    {"limits.batch", a.batch != b.batch},
    {"key, prev_key and cipher", a.key != b.key || a.prev_key != b.prev_key || a.cipher != b.cipher},
    {"request_queue_limit", a.request_queue_limit != b.request_queue_limit},
    {"info_queue_limit", a.info_queue_limit != b.info_queue_limit},
    {"request_size_factor", a.request_size_factor != b.request_size_factor},
  };
  for (const auto& [option, changed] : fixed)
    if (changed) return refuse(std::string("jetstream ") + option);
  return {};
}

/// Rules that are more than "live or not".
result<void> check_special(const option_row& row, const server_options& before,
                           const server_options& after) {
  auto name = row.name();
  if (name == "no_auth_user") {
    const std::string gone = configured_no_auth_user(before), now = configured_no_auth_user(after);
    // Sessions let in as that user cannot be told from others of its name: it may go with its user.
    const auto& users = after.authorization.users;
    const bool still_there = std::any_of(users.begin(), users.end(),
                                         [&](auto& user) { return user.name == gone || user.nkey == gone; });
    if (!gone.empty() && (still_there || !now.empty()))
      return refuse_change("NoAuthUser", nkey_id(gone), nkey_id(now));
  }
  // A listener moves, but is neither opened nor closed for good.
  if (name == "websocket" && (before.websocket.port == 0) != (after.websocket.port == 0))
    return refuse_change("Websocket", value_text(row, before), value_text(row, after));
  if (name == "mqtt" && (before.mqtt.port == 0) != (after.mqtt.port == 0))
    return refuse_change("MQTT port", std::to_string(before.mqtt.port), std::to_string(after.mqtt.port));
  if (name == "jetstream" || name == "store_dir") return check_jetstream(before, after);
  if (name == "cluster") return check_link_port("cluster", before.cluster, after.cluster);
  if (name == "gateway") return check_link_port("gateway", before.gateway, after.gateway);
  if (name == "leafnodes") return check_link_port("leafnode", before.leafnodes, after.leafnodes);
  if (name == "operator") return config::check_operator_reload(before.operators, after.operators);
  if (name == "resolver")
    if (auto good = check_resolver_stays(before, after); !good) return good;
  if (name == "client_advertise" && !after.client_advertise.empty())
    if (auto good = config::parse_advertise(after.client_advertise); !good)
      return error{errc::malformed, "invalid ClientAdvertise value of " + after.client_advertise
                                      + ", err=" + good.error().context};
  return {};
}

void mark(reload_plan& plan, std::string_view name) {
  static constexpr std::array<std::string_view, 13> logging{
    "debug",          "trace",           "trace_verbose",      "logtime",
    "logtime_utc",    "log_file",        "logfile_size_limit", "logfile_max_num",
    "syslog",         "remote_syslog",   "log_format",         "log_level_override",
    "trace_connections"};
  static constexpr std::array<std::string_view, 4> monitor{"http", "http_port", "https_port",
                                                           "http_base_path"};
  plan.logging = plan.logging || one_of(name, logging);
  plan.monitor = plan.monitor || one_of(name, monitor);
  plan.client_listener = plan.client_listener || name == "host" || name == "port";
  plan.pid_file = plan.pid_file || name == "pid_file";
  plan.max_connections = plan.max_connections || name == "max_connections";
  plan.ports_file = plan.ports_file || name == "ports_file_dir" || plan.monitor
                    || plan.client_listener;
}

void mark_websocket(reload_plan& plan, const config::websocket_options& before,
                    const config::websocket_options& after) {
  plan.websocket_listener = before.host != after.host || before.port != after.port;
  // It tells the address and whether TLS is spoken there.
  plan.ports_file = plan.ports_file || plan.websocket_listener
                    || before.tls.has_value() != after.tls.has_value();
}

} // namespace

result<void> check_resolver_stays(const server_options& before, const server_options& after) {
  const auto has_resolver = [](const server_options& o) {
    return o.operators.resolver.kind != config::resolver_kind::none;
  };
  if (has_resolver(before) == has_resolver(after)) return {};
  return error{errc::malformed, "config reload not supported for moving to or from an account resolver"};
}

result<reload_plan> plan_reload(server_options current, server_options next, const bound_ports& bound) {
  name_bound_ports(current, next, bound);
  keep_random_ports(current, next);
  reload_plan plan;
  for (const config::option_change& change : config::diff(current, next)) {
    const option_row& row = *change.row;
    if (!change.live)
      return refuse_change(field_name(row.name()), value_text(row, current), value_text(row, next));
    if (auto ok = check_special(row, current, next); !ok) return ok.error();
    add_lines(row, current, next, plan.lines);
    mark(plan, row.name());
    if (row.name() == "websocket") mark_websocket(plan, current.websocket, next.websocket);
  }
  plan.mqtt_listener =
    next.mqtt.port != 0 && (current.mqtt.host != next.mqtt.host || current.mqtt.port != next.mqtt.port);
  plan.options = std::move(next);
  return plan;
}

} // namespace troupe
