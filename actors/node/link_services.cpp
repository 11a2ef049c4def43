#include "actors/node/link_services.hpp"

#include <caf/send.hpp>

#include "actors/observe/logger.hpp"
#include "actors/routing/exchange.hpp"
#include "actors/session/ask_slices.hpp"

namespace troupe {
namespace {

other_ports other_ports_of(const link_services& services) {
  return {services.gateways ? services.gateways->url() : "", services.leafs->url()};
}

cluster::cluster_listeners listeners_of(const link_services& services) {
  cluster::cluster_listeners out;
  out.on_peers = [&services](const std::string& name, std::vector<peer_info> peers) {
    std::vector<std::string> leaf_urls;
    for (const peer_info& peer : peers)
      if (peer.leafnode_urls.size() == 1 && !peer.lame_duck)
        leaf_urls.push_back(peer.leafnode_urls.front());
    services.leafs->cluster_changed(name, std::move(leaf_urls));
    if (services.gateways)
      caf::anon_send(services.gateways->handle(), gateway::cluster_peers{std::move(peers)});
  };
  if (services.gateways)
    out.on_gateway = [&services](const peer_info& about) {
      caf::anon_send(services.gateways->handle(), gateway::route_gossip{about});
    };
  return out;
}

} // namespace

bool has_links(const config::server_options& options) {
  return has_routes(options) || options.gateway.port != 0 || has_leafs(options);
}

result<void> link_services::bind(const node_policy& policy, std::vector<bound_socket>& not_open) {
  auto bound_leafs = leaf_service::bind(policy, not_open);
  if (!bound_leafs) return bound_leafs.error();
  leafs = std::move(*bound_leafs);
  auto bound_gateways = gateway_service::bind(policy, not_open);
  if (!bound_gateways) return bound_gateways.error();
  gateways = std::move(*bound_gateways);
  if (!has_routes(*policy.options)) return {};
  auto bound_routes = cluster_service::bind(policy, other_ports_of(*this), not_open);
  if (!bound_routes) return bound_routes.error();
  routes = std::move(*bound_routes);
  return {};
}

void link_services::open(driver_pool& reactors, const std::shared_ptr<node_context>& node,
                         const std::vector<hub_handle>& hubs, routing::shard_environment& shards) {
  const node_policy_ptr policy = node->policy();
  const routing::account_ptr system = node->accounts->find(policy->system_account);
  if (system && has_links(*policy->options))
    for (size_t r = 0; r < hubs.size(); ++r)
      node->accounts->exchange_of(static_cast<reactor_index>(r))->join_cluster(system);
  if (!workers) workers = std::make_unique<links::link_workers>();
  directories.open(*node, hubs, shards);
  const auto env = std::make_shared<links::link_environment>(
      reactors, directories.handles(), node->accounts, node->counters, *workers);
  reactor& home = reactors.at(0);
  leafs->open(home, node, hubs, env);
  if (gateways)
    gateways->open(home, node, env, [this](std::vector<peer_info> clusters) {
      if (routes)
        caf::anon_send(routes->handle(), cluster::connected_gateways{std::move(clusters)});
    });
  if (routes) routes->open(home, node, hubs, env, listeners_of(*this));
  node->roster.watch_borders([this] {
    if (routes) caf::anon_send(routes->handle(), links::borders_changed{});
    if (gateways) caf::anon_send(gateways->handle(), links::borders_changed{});
  });
  node->roster.watch_silent([this](const routing::silent_servers_ptr& all) {
    for (const links::directory_handle& directory : directories.handles())
      caf::anon_send(directory, all);
    if (gateways) caf::anon_send(gateways->handle(), all);
  });
}

std::vector<std::pair<caf::actor, std::string>> link_services::actors() const {
  std::vector<std::pair<caf::actor, std::string>> all;
  if (routes) all.emplace_back(caf::actor_cast<caf::actor>(routes->handle()), "cluster");
  if (gateways) all.emplace_back(caf::actor_cast<caf::actor>(gateways->handle()), "gateways");
  all.emplace_back(leafs->actor(), "leaf nodes");
  for (size_t r = 0; r < directories.handles().size(); ++r)
    all.emplace_back(caf::actor_cast<caf::actor>(directories.handles()[r]),
                     "link directory of reactor " + std::to_string(r));
  return all;
}

void link_services::announce(const config::server_options& options) const {
  if (gateways) gateways->announce(options);
  leafs->announce(options);
  if (routes) routes->announce(options.cluster);
}

void link_services::reload(const node_policy& policy) const {
  leafs->reload(policy);
  if (gateways) gateways->reload(policy);
  if (routes) routes->reload(policy, other_ports_of(*this));
}

void link_services::await_reload() const {
  // A supervisor answers after its links. The directories come last, behind those links' orders.
  caf::scoped_actor self{leafs->actor()->home_system()};
  for (const auto& [actor, name] : actors())
    if (!ask_one<actor_report_ptr>(self, actor, describe_query{}))
      return log::warn("Some links may not have the new rules yet: no answer from the {}", name);
}

void link_services::enter_lame_duck() const {
  leafs->enter_lame_duck();
  if (gateways) caf::anon_send(gateways->handle(), links::lame_duck_begins{});
  if (routes) caf::anon_send(routes->handle(), links::lame_duck_begins{});
}

void link_services::close() const {
  leafs->close();
  if (gateways) caf::anon_send(gateways->handle(), links::stop_links{});
  if (routes) routes->close();
}

} // namespace troupe
