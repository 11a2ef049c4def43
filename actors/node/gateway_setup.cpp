#include "actors/node/gateway_setup.hpp"

#include <caf/send.hpp>

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "actors/node/cluster_setup.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/own_addresses.hpp"
#include "actors/session/ask_slices.hpp"
#include "config/load.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"

namespace troupe {
namespace {

result<peer_info> gateway_info(const node_policy& policy, const config::gateway_options& own,
                               uint16_t port) {
  peer_info self = peer_info_of(policy);
  self.gateway = own.name;
  self.gateway_reply_prefix = self.gateway_interest_only = true;
  self.auth_required = !own.user.empty();
  self.tls_required = self.tls_verify = own.tls.has_value();
  self.port = port;
  if (own.advertise.empty()) {
    const std::optional<std::string> host = announced_host(own.host);
    self.host = host.value_or(own.host);
    if (!host) return self; // without `gateway_url`
  } else {
    const auto address = config::parse_advertise(own.advertise);
    if (!address)
      return error{errc::malformed, "Error setting gateway INFO with Gateway.Advertise value of "
                                        + own.advertise + ", err=" + address.error().context};
    self.host = address->host;
    if (address->port > 0) self.port = static_cast<uint16_t>(address->port);
  }
  self.gateway_url = join_host_port(self.host, self.port);
  return self;
}

result<gateway::gateway_rules_ptr> gateway_rules_of(const node_policy& policy, uint16_t port) {
  const config::server_options& options = *policy.options;
  const config::gateway_options own = config::gateway_with_defaults(options);
  auto self = gateway_info(policy, own, port);
  if (!self) return self.error();
  gateway::gateway_rules rules;
  rules.mesh = {.self = std::move(*self),
                .clusters = {},
                .user = own.user,
                .pass = own.pass,
                .connect_retries = own.connect_retries,
                .connect_backoff = own.connect_backoff,
                .reject_unknown = own.reject_unknown};
  for (const config::remote_gateway_options& remote : own.gateways)
    rules.mesh.clusters[remote.name] =
        addresses_of(remote.urls, "gateway " + go_quote(remote.name));
  set_link_limits(rules.link, own, options);
  rules.dial_reports = options.connect_error_reports;
  rules.redial_reports = options.reconnect_error_reports;
  rules.tls = policy.gateway_tls;
  rules.remote_tls.insert(policy.remote_gateway_tls.begin(), policy.remote_gateway_tls.end());
  return std::make_shared<const gateway::gateway_rules>(std::move(rules));
}

void warn_of_insecure_gateways(const config::gateway_options& own) {
  const auto is_insecure = [](const auto& block) { return block.tls && block.tls->insecure; };
  if (is_insecure(own) || std::ranges::any_of(own.gateways, is_insecure))
    log::warn("TLS certificate chain and hostname of solicited gateways will not be verified. DO "
              "NOT USE IN PRODUCTION!");
}

} // namespace

result<std::unique_ptr<gateway_service>>
gateway_service::bind(const node_policy& policy, std::vector<bound_socket>& not_open) {
  const config::gateway_options own = config::gateway_with_defaults(*policy.options);
  if (own.port == 0) return std::unique_ptr<gateway_service>();
  const auto socket = bind_socket(own.host, own.port, listening::later);
  if (!socket)
    return error{socket.error().code, "Error listening on gateway port: " + std::to_string(own.port)
                                          + " - " + socket.error().context};
  not_open.push_back(*socket);
  auto service = std::make_unique<gateway_service>();
  service->listener_ = socket->fd;
  service->port_ = socket->port;
  auto rules = gateway_rules_of(policy, socket->port);
  if (!rules) return rules.error();
  service->first_rules_ = std::move(*rules);
  return service;
}

gateway_service::~gateway_service() {
  if (listener_ >= 0) ::close(listener_);
}

void gateway_service::open(reactor& home, const std::shared_ptr<node_context>& node,
                           links::link_environment_ptr links,
                           std::function<void(std::vector<peer_info>)> gossip_to_routes) {
  gateway::gateway_parts parts;
  parts.rules = first_rules_;
  parts.listener = std::exchange(listener_, -1);
  parts.links = std::move(links);
  parts.roster = std::shared_ptr<link_roster>(node, &node->roster);
  parts.next_id = [node] { return gateway::link_id{node->next_client_id.fetch_add(1)}; };
  parts.gossip_to_routes = std::move(gossip_to_routes);
  actor_ = spawn_pinned<gateway::gateway_actor>(home, std::move(parts));
}

void gateway_service::reload(const node_policy& policy) {
  warn_of_insecure_gateways(policy.options->gateway);
  if (const auto rules = gateway_rules_of(policy, port_)) caf::anon_send(actor_, *rules);
  else log::error("The gateways keep their old configuration: {}", rules.error().context);
}

void gateway_service::announce(const config::server_options& options) const {
  const config::gateway_options own = config::gateway_with_defaults(options);
  log::info("Gateway name is {}", own.name);
  log::info("Listening for gateways connections on {}", join_host_port(own.host, port_));
  if (!own.advertise.empty())
    log::info("Advertise address for gateway {} is set to {}", go_quote(own.name), url());
  else if (!url().empty()) log::info("Address for gateway {} is {}", go_quote(own.name), url());
  warn_of_insecure_gateways(own);
}

result<observe::gateway_snapshot>
gateway_service::report(caf::actor_system& system, const link_directories& directories,
                        const routing::account_directory& accounts,
                        observe::routed_interest what) const {
  caf::scoped_actor self{system};
  const auto report = ask_one<gateway::gateway_report_ptr>(self, actor_, gateway::gateway_query{});
  if (!report) return report.error();
  observe::gateway_snapshot& all = (*report)->gateways;
  all.listen_port = port_;
  if (what == observe::routed_interest::nothing) return std::move(all);
  auto rows =
      directories.gather_interest(self, (*report)->numbers, what == observe::routed_interest::list);
  if (!rows) return rows.error();
  std::vector<std::string> names;
  for (const routing::account_ptr& account : accounts.all())
    names.push_back(account->name());
  gateway::add_interest(all, std::move(*rows), names);
  return std::move(all);
}

} // namespace troupe
