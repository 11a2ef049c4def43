#include "http/status/link_state.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "protocol/host_port.hpp"

namespace troupe::http {
namespace {

using link_key = std::tuple<std::string_view, std::string_view, std::string_view>;

std::string series_of(const link_key& key) {
  const auto& [kind, peer, account] = key;
  return std::string(kind) + '\0' + std::string(peer) + '\0' + std::string(account);
}

template <class Connection>
void add_link_connection(link_state& link, const Connection& c) {
  ++link.connections;
  link.ip = c.ip;
  if (link.address.empty()) link.address = join_host_port(c.ip, c.port);
  link.start = std::max(link.start, c.start);
  link.rtt = std::max(link.rtt, c.rtt);
}

void merge_route(link_state& link, const observe::route_snapshot& route) {
  link.losses = std::max(link.losses, route.losses); // each connection knows those of all
  link.planned_losses = std::max(link.planned_losses, route.planned_losses);
  if (!route.last_error.empty()) link.last_error = route.last_error;
  if (!route.address.empty()) link.address = route.address;
  if (route.rid == 0) return;
  link.server_id = route.remote_id;
  add_link_connection(link, route);
}

} // namespace

std::vector<link_state> link_states(const observe::cluster_snapshot& cluster,
                                    const observe::leaf_snapshot& leafs,
                                    const observe::gateway_snapshot& gateways,
                                    rising_sums& traffic) {
  std::map<link_key, link_state> links;
  const auto count = [&](const link_key& key, uint64_t id, const auto& c,
                         uint64_t dropped) -> link_state& {
    const auto n = [](auto value) { return static_cast<uint64_t>(value); };
    traffic.add(series_of(key), std::to_string(id),
                {n(c.in_msgs), n(c.out_msgs), n(c.in_bytes), n(c.out_bytes), dropped});
    links[key].pending_bytes += n(c.pending_bytes);
    return links[key];
  };
  for (const auto* list : {&cluster.routes, &cluster.missing})
    for (const observe::route_snapshot& route : *list)
      merge_route(count({"route", route.name(), ""}, route.rid, route, route.dropped_msgs), route);
  for (const auto* list : {&leafs.links, &leafs.missing})
    for (const observe::leaf_link_snapshot& l : *list)
      merge_route(count({"leafnode", l.name(), l.account}, l.rid, l, l.dropped_msgs), l);
  for (const observe::remote_gateway_snapshot& remote : gateways.remotes) {
    link_state& link = links[{"gateway", remote.name, ""}];
    link.losses = remote.losses;
    link.last_error = remote.last_error;
    if (const auto& out = remote.outbound)
      count({"gateway", remote.name, ""}, out->connection.cid, out->connection, out->dropped_msgs);
    if (remote.outbound) add_link_connection(link, remote.outbound->connection);
    else if (!remote.urls.empty()) link.address = remote.urls.front();
  }
  for (const observe::gateway_link_snapshot& in : gateways.inbound)
    count({"gateway", in.cluster, ""}, in.connection.cid, in.connection, in.dropped_msgs);
  for (const auto& [kind, ended] : {std::pair{"route", &cluster.ended},
                                    {"leafnode", &leafs.ended},
                                    {"gateway", &gateways.ended}})
    for (const observe::ended_link& c : *ended)
      traffic.add(series_of({kind, c.peer, c.account}), std::to_string(c.id),
                  {c.in_msgs, c.out_msgs, c.in_bytes, c.out_bytes, c.dropped_msgs});

  std::vector<link_state> out;
  for (auto& [key, link] : links) {
    std::tie(link.kind, link.peer, link.account) = key;
    std::tie(link.in_msgs, link.out_msgs, link.in_bytes, link.out_bytes, link.dropped_msgs) =
        std::tuple_cat(traffic.sum(series_of(key)));
    out.push_back(std::move(link));
  }
  std::stable_partition(out.begin(), out.end(), [](const auto& l) { return l.connections == 0; });
  return out;
}

} // namespace troupe::http
