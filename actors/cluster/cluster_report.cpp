#include "actors/cluster/cluster_report.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <bit>

#include "actors/reactor/listening_socket.hpp"

namespace troupe::cluster {
namespace {

/// Places in the index of subjects that are looked at for one slice; less where each becomes text.
constexpr size_t looked_at = 4096;

void add_history(observe::route_snapshot& to, const links::link_history::record* known) {
  if (known == nullptr) return;
  to.losses = known->losses;
  to.last_error = known->last_error;
  to.address = known->address;
  if (to.remote_name.empty()) to.remote_name = known->server;
}

void add_traffic(observe::route_snapshot& to, const route_link& link, nanos now) {
  const observe::wall_time wall = observe::wall_now();
  to.start = wall - (now - link.opened());
  to.last_activity = wall - (now - link.last_activity());
  to.pending_bytes = static_cast<int64_t>(link.pending());
  to.in_msgs = link.traffic().in_msgs;
  to.in_bytes = link.traffic().in_bytes;
  to.out_msgs = link.traffic().out_msgs;
  to.out_bytes = link.traffic().out_bytes;
  to.dropped_msgs = link.dropped();
  sockaddr_storage other{};
  socklen_t bytes = sizeof other;
  if (::getpeername(link.fd(), reinterpret_cast<sockaddr*>(&other), &bytes) != 0) return;
  const peer_address address = address_of(other);
  to.ip = address.ip;
  to.port = address.port;
}

/// Named as nats-server names them: peers that tell of leaf nodes have an R in front.
observe::sub_snapshot sub_of(const route_link& link, const std::string& account,
                             std::string_view subject, std::string_view queue) {
  observe::sub_snapshot sub;
  sub.subject = subject;
  sub.queue = queue;
  if (link.core().understands() >= leaf_support::withdrawn) sub.sid = "R ";
  sub.sid += account + " " + sub.subject + (queue.empty() ? "" : " ") + sub.queue;
  sub.cid = static_cast<uint64_t>(link.id());
  return sub;
}

} // namespace

observe::cluster_snapshot report_cluster(const topology_core& topology,
                                         const links::link_history& history, const link_map& links,
                                         nanos now) {
  observe::cluster_snapshot out;
  out.name = topology.self().cluster;
  for (const auto& [id, remote] : topology.peers().all())
    for (const auto& [slot, holder] : remote.slots) {
      const auto link = links.find(holder.route);
      if (link == links.end()) continue;
      observe::route_snapshot& one = out.routes.emplace_back();
      one.rid = static_cast<uint64_t>(holder.route);
      one.remote_id = id;
      one.remote_name = remote.info.server_name;
      one.dialed = topology.has_dialed(holder.route);
      one.configured = topology.dials().is_configured(id);
      one.rtt = link->second->core().round_trip();
      one.account = slot.account;
      one.compression = to_text(link->second->core().compression());
      add_history(one, history.of_link(holder.route));
      add_traffic(one, *link->second, now);
    }
  for (const std::string& address : topology.missing_routes()) {
    observe::route_snapshot& one = out.missing.emplace_back();
    one.configured = true;
    add_history(one, history.of_address(address));
    one.address = address;
  }
  return out;
}

interest_report report_interest(const interest_slice& wanted,
                                const links::link_directory& directory, const link_map& routes) {
  interest_report out;
  size_t left = wanted.list ? report_slice : looked_at;
  for (size_t i = wanted.from.number; i < wanted.accounts->size(); ++i) {
    if (left-- == 0) {
      out.next = report_place{i, 0};
      break;
    }
    const std::string& account = (*wanted.accounts)[i]->name();
    const uint64_t told = i == wanted.from.number ? wanted.from.within : 0;
    for (const auto& entry : routes) {
      const route_link& link = *entry.second;
      interest_report::of_route& route = out.routes[static_cast<uint64_t>(link.id())];
      const size_t count = directory.count_interest(link, account);
      if (told == 0) route.count += count;
      if (!wanted.list) continue;
      directory.list_interest(link, account, told, report_slice,
                              [&](const links::listed_interest& one) {
                                route.subs.push_back(sub_of(link, account, one.subject, one.queue));
                              });
      if (count > told + report_slice) out.next = report_place{i, told + report_slice};
      left -= std::min(left, count);
    }
    if (out.next) break;
  }
  return out;
}

observe::actor_snapshot as_actors(const observe::cluster_snapshot& cluster,
                                  observe::wall_time now) {
  observe::actor_snapshot root;
  root.kind = "cluster";
  root.name = cluster.name;
  root.state = "running";
  const auto add = [&](const observe::route_snapshot& route, const char* state) {
    observe::actor_snapshot& one = root.children.emplace_back();
    one.kind = "route";
    one.name = route.name();
    one.state = state;
    one.restarts = route.losses;
    one.last_error = route.last_error;
    if (route.rid != 0) one.uptime = now - route.start;
    one.link = {.rid = route.rid, .rtt = route.rtt, .pending_bytes = route.pending_bytes};
  };
  for (const observe::route_snapshot& route : cluster.routes)
    add(route, "running");
  for (const observe::route_snapshot& route : cluster.missing)
    add(route, "connecting");
  return root;
}

} // namespace troupe::cluster
