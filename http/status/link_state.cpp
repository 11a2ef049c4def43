#include "http/status/link_state.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "protocol/host_port.hpp"

namespace troupe::http {
namespace {

template <class Connection>
void add_link_traffic(link_state& link, const Connection& c) {
  link.pending_bytes += static_cast<uint64_t>(c.pending_bytes);
  link.in_msgs += static_cast<uint64_t>(c.in_msgs);
  link.out_msgs += static_cast<uint64_t>(c.out_msgs);
  link.in_bytes += static_cast<uint64_t>(c.in_bytes);
  link.out_bytes += static_cast<uint64_t>(c.out_bytes);
}

template <class Connection>
void add_link_connection(link_state& link, const Connection& c) {
  ++link.connections;
  link.ip = c.ip;
  if (link.address.empty()) link.address = join_host_port(c.ip, c.port);
  link.start = std::max(link.start, c.start);
  link.rtt = std::max(link.rtt, c.rtt);
  add_link_traffic(link, c);
}

void merge_route(link_state& link, const observe::route_snapshot& route) {
  link.losses = std::max(link.losses, route.losses); // each connection knows those of all
  if (!route.last_error.empty()) link.last_error = route.last_error;
  if (!route.address.empty()) link.address = route.address;
  if (route.rid == 0) return;
  link.server_id = route.remote_id;
  add_link_connection(link, route);
}

} // namespace

std::vector<link_state> link_states(const observe::cluster_snapshot& cluster,
                                    const observe::leaf_snapshot& leafs,
                                    const observe::gateway_snapshot& gateways) {
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, link_state> links;
  for (const auto* list : {&cluster.routes, &cluster.missing})
    for (const observe::route_snapshot& route : *list)
      merge_route(links[{"route", route.name(), ""}], route);
  for (const auto* list : {&leafs.links, &leafs.missing})
    for (const observe::leaf_link_snapshot& leaf : *list)
      merge_route(links[{"leafnode", leaf.name(), leaf.account}], leaf);
  for (const observe::remote_gateway_snapshot& remote : gateways.remotes) {
    link_state& link = links[{"gateway", remote.name, ""}];
    link.losses = remote.losses;
    link.last_error = remote.last_error;
    if (remote.outbound) add_link_connection(link, remote.outbound->connection);
    else if (!remote.urls.empty()) link.address = remote.urls.front();
  }
  for (const observe::gateway_link_snapshot& inbound : gateways.inbound)
    add_link_traffic(links[{"gateway", inbound.cluster, ""}], inbound.connection);

  std::vector<link_state> out;
  for (auto& [key, link] : links) {
    std::tie(link.kind, link.peer, link.account) = key;
    out.push_back(std::move(link));
  }
  std::stable_partition(out.begin(), out.end(), [](const auto& l) { return l.connections == 0; });
  return out;
}

} // namespace troupe::http
