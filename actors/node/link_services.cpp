#include "actors/node/link_services.hpp"

#include <caf/send.hpp>

#include "actors/node/link_setup.hpp"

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

result<void> link_services::bind(const node_policy& policy) {
  auto bound_leafs = leaf_service::bind(policy);
  if (!bound_leafs) return bound_leafs.error();
  leafs = std::move(*bound_leafs);
  auto bound_gateways = gateway_service::bind(policy);
  if (!bound_gateways) return bound_gateways.error();
  gateways = std::move(*bound_gateways);
  if (!has_routes(*policy.options)) return {};
  auto bound_routes = cluster_service::bind(policy, other_ports_of(*this));
  if (!bound_routes) return bound_routes.error();
  routes = std::move(*bound_routes);
  return {};
}

void link_services::open(reactor& home, const std::shared_ptr<node_context>& node,
                         const std::vector<hub_handle>& hubs) const {
  const links::link_directory_ptr directory =
      open_links(home, *node, hubs, node->policy()->options->gateway.name);
  leafs->open(home, node, hubs, directory);
  if (gateways)
    gateways->open(node, directory, [this](std::vector<peer_info> clusters) {
      if (routes)
        caf::anon_send(routes->handle(), cluster::connected_gateways{std::move(clusters)});
    });
  if (routes) routes->open(node, hubs, directory, listeners_of(*this));
}

std::vector<std::pair<caf::actor, std::string>> link_services::actors() const {
  std::vector<std::pair<caf::actor, std::string>> all;
  if (routes) all.emplace_back(caf::actor_cast<caf::actor>(routes->handle()), "cluster");
  if (gateways) all.emplace_back(caf::actor_cast<caf::actor>(gateways->handle()), "gateways");
  all.emplace_back(leafs->actor(), "leaf nodes");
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

/// Either actor refreshes the directory that they share.
void link_services::accounts_changed() const {
  if (routes) caf::anon_send(routes->handle(), links::accounts_changed{});
  else if (gateways) caf::anon_send(gateways->handle(), links::accounts_changed{});
}

void link_services::enter_lame_duck() const {
  leafs->enter_lame_duck();
  if (gateways) caf::anon_send(gateways->handle(), links::lame_duck_begins{});
  if (routes) caf::anon_send(routes->handle(), links::lame_duck_begins{});
}

void link_services::close() const {
  leafs->close();
  if (gateways) caf::anon_send(gateways->handle(), gateway::stop_gateways{});
  if (routes) routes->close();
}

} // namespace troupe
