#include "test/sim/cluster_tree.hpp"

#include <algorithm>

namespace troupe::test {
namespace {

std::string site_name(size_t site) { return "site" + std::to_string(site); }

} // namespace

cluster_tree::cluster_tree(cluster_simulation& world) : world_(world), roots_(1 + world.below(3)) {
  for (size_t n = 0, count = roots_ + 1 + world.below(3); n < count; ++n) {
    sites_.push_back({site_of_.size(), 1 + world.below(2), world.below(n)});
    site_of_.insert(site_of_.end(), sites_[n].size, n);
  }
  for (size_t node = 0; node < site_of_.size(); ++node)
    world.add(config_of(node));
  for (size_t node = 0; node < site_of_.size(); ++node)
    world.start(node);
}

std::string cluster_tree::urls_of(const site& to, link_port port, const std::string& user) {
  std::string urls = "urls: [\n";
  for (size_t node = to.first; node < to.first + to.size; ++node)
    urls += url_of(node, port, user) + '\n';
  return urls + ']';
}

std::string cluster_tree::config_of(size_t node) const {
  const size_t own = site_of_[node];
  std::vector<size_t> routes;
  if (node != sites_[own].first) routes.push_back(sites_[own].first);
  return "ping_interval: \"30s\"\n"
         + cluster_block(node, routes,
                         "name: " + site_name(own)
                             + ", pool_size: -1, compression: " + world_.compression)
         + (own < roots_ && roots_ > 1 ? gateway_block(node) : "") + leaf_block(node);
}

std::string cluster_tree::gateway_block(size_t node) const {
  std::string text = "gateway { " + listening_at(node, link_port::gateway)
                     + "name: " + site_name(site_of_[node])
                     + "\nauthorization { user: gateway, password: secret }\ngateways: [\n";
  for (size_t root = 0; root < roots_; ++root)
    text += "{ name: " + site_name(root) + ", "
            + urls_of(sites_[root], link_port::gateway, "gateway") + " }\n";
  return text + "] }\n";
}

/// Each account has a user at the hub, and a connection of its own.
std::string cluster_tree::leaf_block(size_t node) const {
  const size_t own = site_of_[node];
  std::string users, remotes;
  for (size_t n = 0; n < simulated_accounts.size(); ++n) {
    const std::string user = "leaf" + std::to_string(n);
    const std::string account = n == 0 ? "" : ", account: " + std::string(simulated_accounts.at(n));
    users += "{ user: " + user + ", password: secret" + account + " }\n";
    if (own >= roots_)
      remotes += "{ " + urls_of(sites_[sites_[own].parent], link_port::leaf, user) + account
                 + ", compression: " + world_.compression + " }\n";
  }
  return "leafnodes { " + listening_at(node, link_port::leaf) + "compression: " + world_.compression
         + "\nauthorization { users: [\n" + users + "] }\nremotes: [\n" + remotes + "] }\n";
}

void cluster_tree::cut_uplinks(const simulated_server& of, bool half_open) {
  for (simulated_end* const end : world_.open_ends(of))
    if (end->is_dialer && end->kind != link_port::route) world_.cut(*end, half_open);
}

void cluster_tree::check_links() {
  for (const auto& server : world_.servers) {
    const size_t own = site_of_[server->node];
    const auto leafs = static_cast<size_t>(
        std::ranges::count(server->leafs().links, true, &observe::route_snapshot::dialed));
    const auto gateways = static_cast<size_t>(
        std::ranges::count_if(server->gateways().remotes,
                              [](const auto& remote) { return remote.outbound.has_value(); }));
    for (const simulated_end* const end : world_.open_ends(*server))
      if (!end->other->is_open()) world_.fail(host_of_node(server->node) + " has a half-open link");
    world_.paths[rare_path::leaf_handshake] += leafs;
    world_.paths[rare_path::gateway_handshake] += gateways;
    if (leafs != (own < roots_ ? 0 : simulated_accounts.size())
        || gateways != (own < roots_ ? roots_ - 1 : 0)
        || server->routes().routes.size() != sites_[own].size - 1)
      world_.fail(host_of_node(server->node) + " lacks a link");
  }
  if (world_.time - world_.last_dial < std::chrono::seconds(30)) world_.fail("servers still dial");
}

} // namespace troupe::test
