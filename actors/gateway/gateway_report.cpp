#include "actors/gateway/gateway_report.hpp"

#include <algorithm>
#include <utility>

namespace troupe::gateway {
namespace {

observe::gateway_link_snapshot snapshot_of(const gateway_entry& link,
                                           const links::link_status& status) {
  const peer_info& remote = *link.remote;
  observe::gateway_link_snapshot out;
  out.cluster = remote.gateway;
  out.remote_name = remote.server_name.empty() ? remote.server_id : remote.server_name;
  out.reactor = status.reactor;
  out.mailbox_depth = status.mailbox_depth;
  out.dropped_msgs = status.dropped_msgs;
  out.connection = status.as_connection();
  out.connection.cid = static_cast<uint64_t>(link.id);
  out.connection.kind = "Gateway";
  out.connection.name = remote.server_id;
  out.connection.tls_version = status.tls_version;
  out.connection.tls_cipher_suite = status.tls_cipher_suite;
  return out;
}

void add_outbound_account(observe::gateway_link_snapshot& link, links::interest_row& row) {
  const auto to = std::ranges::lower_bound(link.accounts, row.account, {},
                                           &observe::gateway_account_snapshot::name);
  if (to == link.accounts.end() || to->name != row.account) return;
  const bool has_implied_filter = row.mode.is_optimistic; // ">"
  to->interest_only = !row.mode.is_optimistic;
  to->subscriptions = row.count - (has_implied_filter && row.count > 0 ? 1 : 0);
  to->no_interest = row.mode.refused_subjects;
  link.connection.subscriptions += static_cast<uint32_t>(to->subscriptions);
  for (observe::sub_snapshot& sub : row.filters) {
    if (has_implied_filter && sub.subject == ">" && sub.queue.empty()) continue;
    if (!sub.queue.empty()) ++to->queue_subscriptions;
    sub.cid = link.connection.cid;
    to->subs.push_back(std::move(sub));
  }
}

observe::actor_snapshot row_of(const char* kind, std::string name,
                               const observe::gateway_link_snapshot* link) {
  observe::actor_snapshot row;
  row.kind = kind;
  row.name = std::move(name);
  row.state = link != nullptr ? "running" : "connecting";
  row.link.emplace();
  if (link == nullptr) return row;
  const observe::connection_snapshot& c = link->connection;
  row.reactor = link->reactor;
  row.mailbox_depth = link->mailbox_depth;
  row.uptime = observe::wall_now() - c.start;
  row.link = {.rid = c.cid, .rtt = c.rtt, .pending_bytes = c.pending_bytes};
  return row;
}

} // namespace

gateway_report report_gateways(const mesh_core& mesh,
                               const std::map<link_id, gateway_entry>& entries,
                               const links::open_links& open) {
  gateway_report report;
  observe::gateway_snapshot& out = report.gateways;
  const auto add = [&](link_id id) {
    const links::open_link& link = open.at(id);
    report.numbers.push_back(link.number);
    return snapshot_of(entries.at(id), *link.status);
  };
  out.name = mesh.self().gateway;
  out.host = mesh.self().host;
  out.port = mesh.self().port;
  for (const auto& [name, remote] : mesh.remotes()) {
    out.remotes.push_back(
        {name, remote.configured, remote.urls(), std::nullopt, remote.losses, remote.last_error});
    if (open.contains(remote.link)) out.remotes.back().outbound = add(remote.link);
  }
  std::vector<std::pair<std::string, link_id>> inbound;
  for (const auto& [id, link] : open)
    if (const gateway_entry& entry = entries.at(id); !entry.is_outbound)
      inbound.emplace_back(entry.remote->gateway, id);
  std::ranges::sort(inbound);
  for (const auto& [cluster, id] : inbound)
    out.inbound.push_back(add(id));
  return report;
}

link_tally tally_gateways(const mesh_core& mesh, const std::map<link_id, gateway_entry>& entries) {
  link_tally out;
  for (const auto& [name, remote] : mesh.remotes()) {
    out.has_addresses = out.has_addresses || !remote.listed.empty();
    if (remote.state == remote_cluster::phase::confirmed) continue;
    for (const route_address& to : remote.listed)
      out.awaited.push_back("nats://" + to.address);
  }
  for (const auto& [id, link] : entries) {
    if (!link.is_admitted || link.is_closing) continue;
    linked_server& server = out.servers[link.remote->server_id];
    server = links::linked_server_of(*link.remote);
    server.gateway = link.remote->gateway;
  }
  return out;
}

void add_interest(observe::gateway_snapshot& to, std::vector<links::interest_row> rows,
                  const std::vector<std::string>& accounts) {
  std::vector<observe::gateway_link_snapshot*> outbound;
  for (observe::remote_gateway_snapshot& remote : to.remotes)
    if (remote.outbound) outbound.push_back(&*remote.outbound);
  for (observe::gateway_link_snapshot* const link : outbound)
    for (const std::string& name : accounts)
      link->accounts.emplace_back().name = name;
  for (links::interest_row& row : rows) {
    if (row.link < outbound.size()) add_outbound_account(*outbound[row.link], row);
    else if (row.mode.is_announced)
      to.inbound[row.link - outbound.size()].accounts.emplace_back().name = row.account;
  }
}

std::vector<observe::actor_snapshot> as_actors(const observe::gateway_snapshot& gateways) {
  std::vector<observe::actor_snapshot> rows;
  for (const observe::remote_gateway_snapshot& remote : gateways.remotes) {
    rows.push_back(
        row_of("outbound gateway", remote.name, remote.outbound ? &*remote.outbound : nullptr));
    rows.back().restarts = remote.losses;
    rows.back().last_error = remote.last_error;
  }
  for (const observe::gateway_link_snapshot& link : gateways.inbound)
    rows.push_back(row_of("inbound gateway", link.cluster + " (" + link.remote_name + ")", &link));
  return rows;
}

} // namespace troupe::gateway
