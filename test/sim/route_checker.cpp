#include "test/sim/route_checker.hpp"

#include <algorithm>
#include <map>

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

/// The number of each route's connection, by the other server's id and the route's place.
using route_map = std::map<std::string, std::map<cluster::route_slot, int>>;

route_map routes_at(cluster_simulation& world, simulated_server& server) {
  const std::string name = host_of_node(server.node);
  std::map<cluster::link_id, int> connections;
  for (const observe::route_snapshot& route : server.routes().routes) {
    connections[cluster::link_id{route.rid}] = route.port;
    ++world.paths[rare_path::route_handshake];
    if (route.compression.starts_with("s2")) ++world.paths[rare_path::compressed_link];
  }
  route_map routes;
  for (const auto& [id, peer] : server.topology().peers().all())
    for (const auto& [slot, holder] : peer.slots) {
      if (holder.waiting) world.fail(name + " has a connection that waits");
      if (connections.contains(holder.route)) routes[id][slot] = connections[holder.route];
      else world.fail(name + " counts a route that is not open");
    }
  if (server.topology().peers().all().size() != world.servers.size() - 1)
    world.fail(name + " knows too few or too many servers");
  if (world.open_ends(server).size() != connections.size())
    world.fail(name + " has connections left over");
  return routes;
}

size_t places_between(const cluster::topology_core& a, const cluster::topology_core& b,
                      size_t dedicated) {
  const auto [least, most] = std::minmax(a.self().route_pool_size, b.self().route_pool_size);
  return least > 0 ? static_cast<size_t>(most) + dedicated : 1;
}

} // namespace

void check_routes(cluster_simulation& world) {
  std::vector<route_map> routes;
  routes.reserve(world.servers.size());
  for (const auto& server : world.servers)
    routes.push_back(routes_at(world, *server));
  for (const auto& a : world.servers)
    for (const auto& b : world.servers) {
      if (a == b) continue;
      const std::string pair = host_of_node(a->node) + " and " + host_of_node(b->node);
      const auto& ours = routes[a->node][b->id()];
      if (a->topology().self().cluster != b->topology().self().cluster)
        world.fail(pair + " are of different clusters");
      const size_t dedicated = a->options().cluster.accounts.size();
      if (ours.size() != places_between(a->topology(), b->topology(), dedicated))
        world.fail(pair + " have too few routes");
      if (ours != routes[b->node][a->id()]) world.fail(pair + " disagree on a route");
    }
  if (world.time - world.last_dial < 30s) world.fail("servers still dial");
}

} // namespace troupe::test
