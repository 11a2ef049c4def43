#include "actors/cluster/cluster_report.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

void add_history(observe::route_snapshot& to, const links::link_history::record* known) {
  if (known == nullptr) return;
  to.losses = known->losses;
  to.planned_losses = known->planned_losses;
  to.last_error = known->last_error;
  to.address = known->address;
  if (to.remote_name.empty()) to.remote_name = known->server;
}

} // namespace

cluster_report report_cluster(const topology_core& topology, const links::link_history& history,
                              const links::open_links& links) {
  cluster_report report;
  observe::cluster_snapshot& out = report.cluster;
  out.name = topology.self().cluster;
  out.leavers = history.leavers();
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
      one.account = slot.account;
      if (const auto& told = remote.info.import_subjects) one.imports = {told->allow, told->deny};
      if (const auto& told = remote.info.export_subjects) one.exports = {told->allow, told->deny};
      add_history(one, history.of_link(holder.route));
      link->second.status->describe(one);
      report.numbers.push_back(link->second.number);
    }
  const auto is_open = [&links](link_id route) { return links.contains(route); };
  for (const std::string& address : topology.missing_routes(is_open)) {
    observe::route_snapshot& one = out.missing.emplace_back();
    one.configured = true;
    add_history(one, history.of_address(address));
    one.address = address;
    if (topology.is_alone()) one.last_error = "only this server itself answers there";
  }
  return report;
}

/// Named as nats-server names them: peers that tell of leaf nodes have an R in front.
void add_interest(observe::cluster_snapshot& to, std::vector<links::interest_row> rows) {
  for (links::interest_row& row : rows) {
    observe::route_snapshot& route = to.routes[row.link];
    route.subscriptions += row.count;
    for (observe::sub_snapshot& sub : row.filters) {
      if (row.understands >= leaf_support::withdrawn) sub.sid = "R ";
      sub.sid += row.account + " " + sub.subject + (sub.queue.empty() ? "" : " ") + sub.queue;
      sub.cid = route.rid;
      route.subs.push_back(std::move(sub));
    }
  }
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
    one.reactor = route.reactor;
    one.mailbox_depth = route.mailbox_depth;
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
