#include "actors/gateway/gateway_report.hpp"

#include <sys/socket.h>

#include <algorithm>

#include "actors/reactor/listening_socket.hpp"
#include "actors/reactor/tls_transport.hpp"

namespace troupe::gateway {
namespace {

constexpr size_t filters_per_slice = 1024;

observe::connection_snapshot connection_of(const gateway_link& link, nanos now) {
  observe::connection_snapshot out;
  out.cid = static_cast<uint64_t>(link.id());
  out.kind = "Gateway";
  out.type.clear();
  out.name = link.core().remote().server_id;
  out.rtt = link.core().round_trip();
  out.start = observe::wall_now() - (now - link.opened());
  out.last_activity = out.start + (link.last_activity() - link.opened());
  out.pending_bytes = static_cast<int64_t>(link.pending());
  out.in_msgs = static_cast<int64_t>(link.traffic().in_msgs);
  out.in_bytes = static_cast<int64_t>(link.traffic().in_bytes);
  out.out_msgs = static_cast<int64_t>(link.traffic().out_msgs);
  out.out_bytes = static_cast<int64_t>(link.traffic().out_bytes);
  if (const tls_session* const tls = link.tls()) {
    out.tls_version = tls->version;
    out.tls_cipher_suite = tls->cipher_suite;
  }
  sockaddr_storage far{};
  if (socklen_t size = sizeof far;
      ::getpeername(link.fd(), reinterpret_cast<sockaddr*>(&far), &size) == 0) {
    const peer_address address = address_of(far);
    out.ip = address.ip;
    out.port = address.port;
  }
  return out;
}

bool is_optimistic_in(const gateway_link& link, std::string_view account) {
  const std::optional<optimistic_interest>& interest = link.core().optimistic();
  return interest && interest->is_optimistic(account);
}

void add_accounts(observe::gateway_link_snapshot& to, const gateway_link& link,
                  const links::link_directory& directory) {
  for (const std::string& name : link.core().announced())
    to.accounts.emplace_back().name = name;
  if (!link.core().is_outbound()) return;
  for (const routing::account_ptr& account : directory.context().accounts->all()) {
    observe::gateway_account_snapshot& one = to.accounts.emplace_back();
    one.name = account->name();
    one.interest_only = !is_optimistic_in(link, one.name);
    one.subscriptions = directory.count_interest(link, one.name);
    if (!one.interest_only && one.subscriptions > 0) --one.subscriptions; // the implied ">"
    if (const auto& interest = link.core().optimistic())
      one.no_interest = interest->refused_subjects(one.name);
    to.connection.subscriptions += static_cast<uint32_t>(one.subscriptions);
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
  row.uptime = observe::wall_now() - c.start;
  row.link = {.rid = c.cid, .rtt = c.rtt, .pending_bytes = c.pending_bytes};
  return row;
}

} // namespace

observe::gateway_snapshot report_gateways(const mesh_core& mesh, const gateway_links& links,
                                          const links::link_directory& directory,
                                          gateway_query query) {
  const auto snapshot_of = [&](const gateway_link& link) {
    observe::gateway_link_snapshot one;
    one.cluster = link.role().cluster;
    one.remote_name = link.role().name;
    one.connection = connection_of(link, directory.context().home->now());
    one.dropped_msgs = link.dropped();
    if (query.with_accounts) add_accounts(one, link, directory);
    return one;
  };
  observe::gateway_snapshot out;
  out.name = mesh.self().gateway;
  out.host = mesh.self().host;
  out.port = mesh.self().port;
  for (const auto& [name, remote] : mesh.remotes()) {
    out.remotes.push_back(
        {name, remote.configured, remote.urls(), std::nullopt, remote.losses, remote.last_error});
    if (const auto it = links.find(remote.link); it != links.end() && it->second->core().is_open())
      out.remotes.back().outbound = snapshot_of(*it->second);
  }
  for (const auto& [id, link] : links)
    if (link->core().is_open() && !link->core().is_outbound())
      out.inbound.push_back(snapshot_of(*link));
  std::ranges::stable_sort(out.inbound, {}, &observe::gateway_link_snapshot::cluster);
  return out;
}

filter_report report_filters(const gateway_link& link, const links::link_directory& directory,
                             const filter_slice& wanted) {
  filter_report out;
  size_t room = filters_per_slice;
  for (report_place at = wanted.from; at.number < wanted.accounts->size();
       at = {at.number + 1, 0}) {
    const std::string& account = (*wanted.accounts)[at.number];
    directory.list_interest(link, account, at.within, room, [&](const links::listed_interest& one) {
      ++at.within;
      --room;
      if (one.subject == ">" && one.queue.empty() && is_optimistic_in(link, account)) return;
      observe::sub_snapshot sub;
      sub.subject = one.subject;
      sub.queue = one.queue;
      sub.cid = static_cast<uint64_t>(link.id());
      out.filters.emplace_back(at.number, std::move(sub));
    });
    if (room-- <= 1) {
      out.next = at;
      break;
    }
  }
  return out;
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
