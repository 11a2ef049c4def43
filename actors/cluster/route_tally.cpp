#include "actors/cluster/route_tally.hpp"

#include <algorithm>

#include "actors/links/jetstream_border.hpp"
#include "protocol/peer/route_url.hpp"

namespace troupe::cluster {
namespace {

/// Without a dial: the server gives this address as its own, or the host begins with the server's
/// name, as that of a pod does. Such a name may resolve long after the server has dialed this one.
bool is_address_of(const std::string& address, const peer_info& server) {
  if (const auto own = read_route_url(server.ip); own && own->address == address) return true;
  return std::ranges::any_of(server.server_name, [](char c) { return c < '0' || c > '9'; })
         && address.starts_with(server.server_name + '.')
         && address.ends_with(':' + std::to_string(server.port));
}

/// A cluster must not bootstrap with the first host of a name, while the search finds the others.
bool is_target_up(const dial_target& target, const peer_table& peers) {
  if (peers.all().size() + 1 < target.hosts && !target.has_searched()) return false;
  return std::ranges::any_of(peers.all(), [&](const auto& peer) {
    return !peer.second.slots.empty()
           && (target.shared || peer.first == target.server_id
               || is_address_of(target.to.address, peer.second.info));
  });
}

/// A lone address may be a balancer's, or have hosts that are not up yet.
bool is_own_target(const dial_target& target, const topology_core& topology) {
  if (target.shared) return false;
  if (topology.configured_routes() > 1)
    return target.finds_only_self || is_address_of(target.to.address, topology.self());
  return target.finds_only_self && (!target.has_silent_host || !topology.peers().all().empty());
}

} // namespace

link_tally tally_routes(const topology_core& topology) {
  link_tally out;
  for (const auto& [id, peer] : topology.peers().all())
    if (!peer.slots.empty()) out.servers.emplace(id, links::linked_server_of(peer.info));
  for (const dial_target& target : topology.dials().targets()) {
    if (!target.configured || is_own_target(target, topology)) continue;
    out.has_addresses = true;
    if (!is_target_up(target, topology.peers()))
      out.awaited.push_back("nats://" + target.to.address);
  }
  return out;
}

} // namespace troupe::cluster
