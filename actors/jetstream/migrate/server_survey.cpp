#include "actors/jetstream/migrate/server_survey.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <map>
#include <set>
#include <utility>

#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds page_timeout{5}, settle_timeout{2};
/// Bounds the work that the answers of other servers can cause.
constexpr std::size_t max_surveyed_servers = 1000;

/// A server has its routes before the catalog lists it, and gets no orders until then.
std::set<std::string> member_ids(const run_parts& run, const link_census& census) {
  std::set<std::string> names, out{run.port.identity().server_id};
  for (const cluster_member& one : run.node.members())
    if (one.is_up) names.insert(one.name);
  for (const observe::jetstream_peer& peer : census.jetstream_peers)
    if (peer.is == observe::jetstream_peer::relation::replicates && names.contains(peer.name))
      out.insert(peer.server_id);
  return out;
}

/// Returns the VARZ of each server that a chain of routes leads to, by its id.
std::map<std::string, result<foreign_server>> find_servers(const run_parts& run) {
  const link_census_ptr census = run.node.shared().census();
  std::set<std::string> unasked = member_ids(run, *census);
  for (const auto& [id, border] : census->borders)
    unasked.insert(id);
  std::map<std::string, result<foreign_server>> out;
  while (!unasked.empty() && out.size() < max_surveyed_servers) {
    const std::string id = std::move(unasked.extract(unasked.begin()).value());
    const auto peers = ask_server(run, id, ".ROUTEZ", "", read_foreign_routes);
    out.emplace(id, peers ? ask_server(run, id, ".VARZ", "", read_foreign_server) : peers.error());
    if (!peers) continue;
    for (const std::string& peer : *peers)
      if (!out.contains(peer)) unasked.insert(peer);
  }
  if (!unasked.empty())
    out.emplace(*unasked.begin(), error{errc::limit_exceeded, "the cluster has too many servers"});
  return out;
}

/// Only a member holds the messages of its clients, and none holds those of its links. Returns an
/// empty text if the server has no other traffic.
std::string unheld_traffic(const foreign_server& of, bool is_member, bool is_nats_server) {
  if ((is_member ? 0 : of.clients) + of.leaf_nodes + of.gateways == 0) return {};
  const std::string links = observe::format_count(of.leaf_nodes, "leaf node") + " and "
                            + observe::format_count(of.gateways, "gateway");
  if (is_member)
    return std::format("server {} has {}, whose traffic cannot be held. Disconnect them",
                       go_quote(of.name), links);
  return std::format("{} {} has {}, {}, whose traffic cannot be held. Move them to {}",
                     is_nats_server ? "nats-server" : "server", go_quote(of.name),
                     observe::format_count(of.clients, "client"), links,
                     is_nats_server ? "Troupe" : "a server of this JetStream cluster");
}

} // namespace

bool settles(const run_parts& run, const std::function<bool()>& is_ready) {
  for (const nanos until = steady_now() + settle_timeout; !is_ready();
       run.port.pause(std::chrono::milliseconds(50)))
    if (steady_now() >= until || run.journal.is_interrupted() || run.port.is_stopping())
      return false;
  return true;
}

void await_members(const run_parts& run) {
  settles(run, [&] {
    const link_census_ptr census = run.node.shared().census();
    const std::set<std::string> members = member_ids(run, *census);
    return std::ranges::all_of(census->jetstream_peers, [&](const observe::jetstream_peer& peer) {
      return peer.is != observe::jetstream_peer::relation::replicates
             || members.contains(peer.server_id);
    });
  });
}

result<std::string> ask_server(const run_parts& run, const std::string& id, const char* page,
                               const char* body) {
  result<std::string> answer = std::string();
  settles(run, [&] {
    answer =
        run.port.ask({run.port.identity().system_account, "$SYS.REQ.SERVER." + id + page, {}, body},
                     page_timeout);
    return answer || answer.error().code != errc::unavailable;
  });
  return answer;
}

result<server_survey> survey_servers(const run_parts& run) {
  const std::map<std::string, result<foreign_server>> servers = find_servers(run);
  if (run.journal.is_interrupted() || run.port.is_stopping())
    return error{errc::unavailable, "interrupted"};
  const link_census_ptr census = run.node.shared().census(); // it has the newest routes too
  const std::set<std::string> members = member_ids(run, *census);
  server_survey out;
  out.members.assign(members.begin(), members.end());
  for (const auto& [id, server] : servers) {
    const api_border border = census->border_to(id);
    const bool is_nats_server = border != api_border::open && border != api_border::own_gates;
    if (!server && is_nats_server) return server.error();
    // A silent member fails the first order of a move.
    if (!server && members.contains(id)) continue;
    std::string risk =
        server ? unheld_traffic(*server, members.contains(id), is_nats_server)
               : std::format("server {} does not answer this one, so its clients are unknown. "
                             "Connect them by a route",
                             go_quote(id));
    if (!risk.empty()) out.risks.push_back(std::move(risk));
    if (border == api_border::migrating) out.origins.push_back({id, *server});
  }
  return out;
}

} // namespace troupe::jetstream
