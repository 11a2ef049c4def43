#include "actors/leaf/leaf_rules.hpp"

#include <algorithm>

#include "actors/reactor/own_addresses.hpp"
#include "actors/session/node_context.hpp"
#include "config/load.hpp"
#include "protocol/host_port.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/documents.hpp"
#include "protocol/service_url.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::leaf {
namespace {

compression_settings leaf_compression(const config::compression_wish& wish) {
  constexpr compression_mode usual = compression_mode::s2_auto;
  compression_settings out{.mode = read_compression_mode(wish.mode, usual).value_or(usual)};
  std::vector<nanos> steps = wish.round_trips;
  while (!steps.empty() && steps.back() <= nanos::zero())
    steps.pop_back();
  if (!steps.empty()) out.round_trips = std::move(steps);
  return out;
}

result<leaf_info> info_of(const server_info& client, const config::leaf_options& own,
                          uint16_t port) {
  leaf_info info;
  info.server_id = client.server_id;
  info.server_name = client.server_name;
  info.version = client.version;
  info.go = client.go;
  info.jetstream = client.jetstream;
  info.domain = client.domain;
  info.api_level = client.api_level;
  info.headers = client.headers;
  info.max_payload = client.max_payload;
  info.proto = trace_protocol;
  if (port == 0) return info;
  info.auth_required = info.info_on_connect = true;
  info.tls_required = own.tls.has_value();
  info.tls_verify = own.tls && own.tls->verify;
  info.port = port;
  if (own.advertise.empty()) {
    const std::optional<std::string> host = announced_host(own.host);
    info.host = host.value_or(own.host);
    if (!host) return info; // without `ip`
  } else {
    const auto told = config::parse_advertise(own.advertise);
    if (!told)
      return error{errc::malformed, "Error setting leafnode INFO with LeafNode.Advertise value of "
                                        + own.advertise + ", err=" + told.error().context};
    info.host = told->host;
    if (told->port > 0) info.port = static_cast<uint16_t>(told->port);
  }
  info.ip = join_host_port(info.host, info.port);
  return info;
}

/// The logins of `leafnodes.authorization`; nullptr: it names none.
std::shared_ptr<const authenticator> own_logins(const config::leaf_options& own,
                                                const algorithm_list& allowed) {
  config::server_options only;
  only.allowed_algorithms = allowed;
  only.authorization.users = own.users;
  if (!own.users.empty()) {
    only.leafnodes.tls = own.tls; // certificates may stand for these
  } else if (!own.user.empty() || !own.nkey.empty()) {
    config::user_options& user = only.authorization.users.emplace_back();
    user.name = own.user;
    user.password = own.pass;
    if (own.user.empty()) user.nkey = own.nkey;
    user.account = own.account;
  } else {
    return nullptr;
  }
  return make_config_authenticator(only, {});
}

/// Makes the contexts that remotes dial with; those with equal options share one.
class dialing_contexts {
public:
  explicit dialing_contexts(std::shared_ptr<peer_verifier> ocsp) : ocsp_(std::move(ocsp)) {}

  result<tls_context_ptr> get(config::tls_options options,
                              tls_purpose purpose = tls_purpose::clients) {
    options.verify = true; // trusts the system's authorities, and lets ocsp_peer apply
    for (const auto& [made_for, known] : made_)
      if (made_for == purpose && known->options() == options) return known;
    auto tls = make_tls_context(options, purpose, ocsp_);
    if (tls) made_.emplace_back(purpose, *tls);
    return tls;
  }

private:
  std::shared_ptr<peer_verifier> ocsp_;
  std::vector<std::pair<tls_purpose, tls_context_ptr>> made_;
};

result<void> add_proxy(remote_rules& remote, dialing_contexts& contexts) {
  const config::leaf_proxy_options& proxy = remote.options.proxy;
  if (proxy.url.empty()) return {};
  const bool secure = url_scheme(proxy.url) == "https";
  remote.proxy = read_leaf_url(proxy.url, secure ? 443 : 80);
  if (!remote.proxy) return error{errc::malformed, "its proxy has no host, or a bad port"};
  if (!secure) return {};
  auto tls = contexts.get(proxy.tls.value_or(config::tls_options{}));
  if (!tls) return tls.error();
  remote.proxy_tls = std::move(*tls);
  return {};
}

result<void> complete_remote(remote_rules& remote, const leaf_rules& rules,
                             dialing_contexts& contexts) {
  const config::leaf_remote_options& o = remote.options;
  remote.needs_tls = o.tls.has_value();
  for (const std::string& text : o.urls) {
    const std::optional<leaf_url> url = read_leaf_url(text, config::default_leaf_port);
    if (!url) return error{errc::malformed, "a URL has no host, or a bad port"};
    remote.needs_tls = remote.needs_tls || url->scheme == "wss" || url->scheme == "tls";
    remote.urls.push_back(*url);
  }
  remote.settings = rules.settings;
  remote.settings.first_info_timeout = o.first_info_timeout;
  remote.settings.login_timeout = leaf_settings{}.login_timeout;
  remote.settings.compression = leaf_compression(o.compression);
  remote.settings.isolate = rules.options.isolate || o.isolate;
  remote.settings.hub = o.hub;
  remote.settings.request_isolation = o.request_isolation;
  remote.settings.deny_imports = o.deny_imports;
  remote.settings.deny_exports = o.deny_exports;
  config::tls_options wanted = o.tls.value_or(config::tls_options{});
  if (wanted.pinned_certs.empty() && rules.options.tls)
    wanted.pinned_certs = rules.options.tls->pinned_certs;
  auto tls =
      contexts.get(std::move(wanted), remote.needs_tls ? tls_purpose::clients : tls_purpose::spare);
  if (!tls) return tls.error();
  remote.tls = std::move(*tls);
  return add_proxy(remote, contexts);
}

} // namespace

result<leaf_rules_ptr> make_leaf_rules(const node_policy& policy, uint16_t port) {
  auto rules = std::make_shared<leaf_rules>();
  rules->server = policy.options;
  rules->options = config::leafnodes_with_defaults(*policy.options);
  const config::leaf_options& own = rules->options;
  auto self = info_of(policy.info, own, port);
  if (!self) return self.error();
  rules->self = std::move(*self);
  rules->settings.max_control_line = policy.settings.max_control_line;
  rules->settings.max_connect_line = policy.settings.max_connect_line;
  rules->settings.login_timeout = own.auth_timeout;
  rules->settings.ping_interval = own.ping_interval;
  rules->settings.ping_max = own.ping_max;
  rules->settings.compression = leaf_compression(own.compression);
  rules->settings.min_version = own.min_version;
  rules->settings.isolate = own.isolate;
  rules->tls = policy.leaf_tls;
  rules->system_account = policy.system_account;
  rules->client_auth = rules->auth = rules->websocket_auth = policy.auth;
  if (auto logins = own_logins(own, policy.options->allowed_algorithms))
    rules->auth = rules->websocket_auth = std::move(logins);
  else if (policy.websocket && !policy.options->websocket.no_auth_user.empty())
    rules->websocket_auth = policy.websocket->auth;
  dialing_contexts contexts(policy.peers);
  for (size_t i = 0; i < own.remotes.size(); ++i) {
    if (own.remotes[i].disabled || own.remotes[i].urls.empty()) continue;
    remote_rules& remote = rules->remotes.emplace_back();
    remote.index = i;
    remote.options = own.remotes[i];
    if (const auto good = complete_remote(remote, *rules, contexts); !good)
      return error{good.error().code,
                   "leafnode remote " + std::to_string(i + 1) + ": " + good.error().context};
    remote.settings.extends = extends_by(*policy.options, remote.options);
  }
  return leaf_rules_ptr(std::move(rules));
}

domain_border border_of(const leaf_rules& rules, const std::string& account, const leaf_peer& peer,
                        const std::optional<config::permissions>& user) {
  const config::server_options& o = *rules.server;
  const bool is_system = account == rules.system_account;
  // An empty default domain: the account uses the JetStream of the other side as its own.
  const auto fallback = o.default_js_domain.find(account);
  if (!is_system && fallback != o.default_js_domain.end() && fallback->second.empty()) return {};
  domain_border border{.api = true, .cluster = is_system, .own_api = {}};
  if (o.jetstream && !o.js.domain.empty() && o.js.domain != peer.domain)
    border.own_api = "$JS." + o.js.domain + ".API.";
  if (o.jetstream && !o.js.domain.empty()) border.own_store = mqtt::store_prefix_of(o.js.domain);
  const config::subject_permission raft{{std::string(private_prefix) + ">"}, {}};
  border.replicates = is_system && peer.extends && peer.domain == o.js.domain && may_be_extended(o)
                      && takes_nothing_away(config::permissions{raft, raft, {}}, user);
  return border;
}

} // namespace troupe::leaf
