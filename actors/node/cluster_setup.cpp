#include "actors/node/cluster_setup.hpp"

#include <caf/send.hpp>

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/reactor/own_addresses.hpp"
#include "actors/session/ask_slices.hpp"
#include "config/load.hpp"
#include "protocol/host_port.hpp"
#include "protocol/nuid.hpp"
#include "protocol/peer/compression.hpp"
#include "protocol/peer/route_url.hpp"

namespace troupe {
namespace {

peer_info introduction_of(const node_policy& policy) {
  peer_info self = peer_info_of(policy);
  self.cluster = policy.options->cluster.name;
  if (self.cluster.empty()) {
    self.cluster = nuid().next();
    self.cluster_dynamic = true;
  }
  return self;
}

/// Where clients reach this server from elsewhere.
std::vector<std::string> urls_to(const std::string& host, uint16_t port) {
  std::vector<std::string> urls;
  for (const std::string& one : reachable_hosts(host, told_to::elsewhere))
    urls.push_back(join_host_port(one, port));
  return urls;
}

/// Without a word about it this server compresses where the other one wants to.
compression_settings compression_of(const config::compression_wish& wish) {
  compression_settings out;
  if (const auto mode = read_compression_mode(wish.mode, compression_mode::s2_fast))
    out.mode = *mode;
  if (!wish.round_trips.empty()) out.round_trips = wish.round_trips;
  while (out.round_trips.size() > 1 && out.round_trips.back() <= cluster::nanos::zero())
    out.round_trips.pop_back();
  return out;
}

/// Where clients connect, for the clients of other servers.
void add_connect_urls(peer_info& self, const node_policy& policy) {
  self.connect_urls = urls_to(policy.info.host, policy.info.port);
  if (policy.websocket)
    self.ws_connect_urls = urls_to(policy.websocket->info.host, policy.websocket->info.port);
}

/// Where other servers connect.
result<void> set_address(peer_info& self, const config::cluster_options& own, uint16_t port) {
  self.host = own.host;
  self.port = port;
  if (own.advertise.empty()) return {};
  const auto told = config::parse_advertise(own.advertise);
  if (!told)
    return error{errc::malformed, "Error setting route INFO with Cluster.Advertise value of "
                                      + own.advertise + ", err=" + told.error().context};
  self.host = told->host;
  if (told->port > 0) self.port = static_cast<uint16_t>(told->port);
  self.ip = "nats-route://" + join_host_port(told->host, self.port) + "/";
  return {};
}

std::optional<subject_permission> as_told(const std::optional<config::subject_permission>& rules) {
  if (!rules) return std::nullopt;
  return subject_permission{rules->allow, rules->deny};
}

result<cluster::cluster_rules> rules_of(const node_policy& policy, uint16_t port,
                                        const other_ports& others) {
  const config::server_options& o = *policy.options;
  const config::cluster_options own = config::cluster_with_defaults(o);
  cluster::cluster_rules rules;
  peer_info& self = rules.topology.self;
  self = introduction_of(policy);
  if (!own.no_advertise) add_connect_urls(self, policy);
  if (auto good = set_address(self, own, port); !good) return good.error();
  self.lnoc = self.lnocu = self.ln = true;
  self.gateway_url = others.gateway;
  rules.has_gateways = o.gateway.port != 0;
  if (!others.leaf.empty()) self.leafnode_urls = {others.leaf};
  self.auth_required = !own.user.empty();
  if (own.tls) {
    rules.tls = policy.route_tls;
    rules.route.tls_timeout = own.tls->timeout;
    self.tls_required = self.tls_verify = true;
  }
  if (own.perms) {
    rules.permissions = std::make_shared<const cluster::route_permissions>(*own.perms);
    self.import_subjects = as_told(own.perms->publish);
    self.export_subjects = as_told(own.perms->subscribe);
  }
  rules.topology.routes = addresses_of(own.routes, "route");
  if (own.pool_size > 0) {
    self.route_pool_size = static_cast<int32_t>(std::min<int64_t>(own.pool_size, INT32_MAX));
    rules.topology.accounts = own.accounts;
    const auto& accounts = rules.topology.accounts;
    // The system account has a route of its own without being named.
    if (!policy.system_account.empty()
        && std::ranges::find(accounts, policy.system_account) == accounts.end())
      rules.topology.accounts.push_back(policy.system_account);
  }
  rules.topology.user = own.user;
  rules.topology.pass = own.pass;
  rules.topology.connect_retries = own.connect_retries;
  rules.topology.connect_backoff = own.connect_backoff;
  rules.migrates = o.jetstream && o.js.migrate;
  rules.dial_reports = o.connect_error_reports;
  rules.redial_reports = o.reconnect_error_reports;
  rules.route.compression = compression_of(own.compression);
  set_link_limits(rules.route, own, o);
  return rules;
}

void warn_of_insecure_tls(const config::cluster_options& options) {
  if (options.tls && options.tls->insecure)
    log::warn(
        "TLS certificate chain and hostname of solicited routes will not be verified. DO NOT USE "
        "IN PRODUCTION!");
}

} // namespace

peer_info peer_info_of(const node_policy& policy) {
  const server_info& client = policy.info;
  peer_info self;
  links::announce_jetstream(self, *policy.options);
  self.server_id = client.server_id;
  self.server_name = client.server_name;
  self.version = client.version;
  self.proto = trace_protocol;
  self.go = client.go;
  self.headers = client.headers;
  self.max_payload = client.max_payload;
  return self;
}

std::vector<links::route_address> addresses_of(const std::vector<std::string>& urls,
                                               const std::string& whom) {
  std::vector<links::route_address> out;
  for (const std::string& text : urls) {
    const auto url = read_route_url(text);
    // The text itself is not logged: it may hold a password.
    if (url) out.push_back({url->address, url->user, url->pass});
    else log::error("Error trying to connect to {}: missing port in address", whom);
  }
  return out;
}

bool has_routes(const config::server_options& options) { return options.cluster.port != 0; }

result<std::unique_ptr<cluster_service>>
cluster_service::bind(const node_policy& policy, const other_ports& others,
                      std::vector<bound_socket>& not_open) {
  const config::cluster_options own = config::cluster_with_defaults(*policy.options);
  auto bound = bind_socket(own.host, own.port, listening::later);
  if (!bound)
    return error{bound.error().code, "Error listening on router port: " + bound.error().context};
  not_open.push_back(*bound);
  auto service = std::make_unique<cluster_service>();
  service->listener_ = bound->fd;
  service->port_ = bound->port;
  service->listens_at_ = join_host_port(own.host, bound->port);
  auto rules = rules_of(policy, bound->port, others);
  if (!rules) return rules.error();
  service->name_ = rules->topology.self.cluster;
  service->rules_ = std::move(*rules);
  return service;
}

cluster_service::~cluster_service() {
  if (listener_ >= 0) ::close(listener_);
}

void cluster_service::open(reactor& home, const std::shared_ptr<node_context>& node,
                           std::vector<hub_handle> hubs, links::link_environment_ptr links,
                           cluster::cluster_listeners listeners) {
  cluster::cluster_parts parts;
  parts.rules = std::make_shared<const cluster::cluster_rules>(std::move(rules_));
  parts.listener = std::exchange(listener_, -1);
  parts.links = std::move(links);
  parts.roster = std::shared_ptr<link_roster>(node, &node->roster);
  parts.listeners = std::move(listeners);
  parts.beats.system_account = node->accounts->find(node->policy()->system_account);
  parts.beats.on_silent = [roster = parts.roster](const auto& all) { roster->tell_silent(all); };
  parts.on_change = [node, hubs = std::move(hubs)](const cluster_view_ptr& view) {
    node->publish(view);
    for (const hub_handle& hub : hubs)
      caf::anon_send(hub, view);
  };
  actor_ = spawn_pinned<cluster::cluster_actor>(home, std::move(parts));
}

result<observe::cluster_snapshot> cluster_service::report(caf::actor_system& system,
                                                          const link_directories& directories,
                                                          observe::routed_interest what) const {
  caf::scoped_actor self{system};
  const auto report = ask_one<cluster::cluster_report_ptr>(self, actor_, cluster::cluster_query{});
  if (!report) return report.error();
  observe::cluster_snapshot& all = (*report)->cluster;
  all.port = port_;
  if (what == observe::routed_interest::nothing) return std::move(all);
  auto rows =
      directories.gather_interest(self, (*report)->numbers, what == observe::routed_interest::list);
  if (!rows) return rows.error();
  cluster::add_interest(all, std::move(*rows));
  return std::move(all);
}

void cluster_service::reload(const node_policy& policy, const other_ports& others) {
  warn_of_insecure_tls(policy.options->cluster);
  auto rules = rules_of(policy, port_, others);
  // Addresses and certificates were judged when the file was read.
  if (!rules) return log::error("The cluster goes on by its old rules: {}", rules.error().context);
  caf::anon_send(actor_, std::make_shared<const cluster::cluster_rules>(std::move(*rules)));
}

void cluster_service::announce(const config::cluster_options& options) const {
  log::info("Cluster name is {}", name_);
  if (options.name.empty())
    log::warn("Cluster name was dynamically generated, consider setting one");
  log::info("Listening for route connections on {}", listens_at_);
  warn_of_insecure_tls(options);
}

void cluster_service::close() { caf::anon_send(actor_, links::stop_links{}); }

} // namespace troupe
