#include "actors/session/link_census.hpp"

#include <algorithm>

namespace troupe {
namespace {

using software = linked_server::software;
using relation = observe::jetstream_peer::relation;

relation relation_of(const linked_server& other, const census_input& own) {
  if (other.runs == software::nats_server) return relation::nats_server;
  if (other.runs == software::old_troupe) return relation::old_release;
  if (!own.can_replicate) return relation::unfit_here;
  if (!other.can_replicate) return relation::unfit_there;
  return other.domain == own.domain ? relation::replicates : relation::other_domain;
}

void count_jetstream(link_census& to, const std::string& id, const linked_server& other,
                     const census_input& own) {
  const relation is = relation_of(other, own);
  const bool is_apart = !own.domain.empty() && !other.domain.empty() && own.domain != other.domain;
  if (is_apart && !other.gateway.empty()) return;
  const bool is_foreign = own.jetstream && is != relation::replicates && !is_apart;
  to.jetstream_peers.push_back({id, other.name, other.domain, is, is_foreign});
  if (!is_foreign) return;
  const bool is_origin = own.migrates && is == relation::nats_server && other.gateway.empty();
  to.borders[id] = is_origin ? api_border::migrating : api_border::closed;
  if (!other.gateway.empty()) to.foreign_clusters.insert(other.gateway);
  to.hides_jetstream = to.hides_jetstream || is == relation::nats_server;
}

} // namespace

bool can_replicate(const config::server_options& options) {
  return options.jetstream && !options.server_name.empty()
         && !config::system_account_of(options).empty()
         && (options.cluster.port != 0 || options.gateway.port != 0);
}

api_border link_census::border_to(const std::string& server_id) const {
  const auto it = borders.find(server_id);
  return it == borders.end() ? api_border::open : it->second;
}

link_census take_census(const census_input& known) {
  link_census out;
  std::map<std::string, linked_server> servers;
  for (const link_tally* const tally : {&known.routes, &known.gateways}) {
    out.has_routes_to_dial = out.has_routes_to_dial || tally->has_addresses;
    out.awaited.insert(out.awaited.end(), tally->awaited.begin(), tally->awaited.end());
    servers.insert(tally->servers.begin(), tally->servers.end());
  }
  out.peers_up = servers.size();
  for (auto& [id, other] : servers) {
    const auto word = known.announced.find(id);
    const bool is_heard = word != known.announced.end();
    if (is_heard && other.runs != software::troupe) {
      // nats-server's first STATSZ may precede the start of its JetStream.
      other.jetstream = other.jetstream || word->second.is_on;
      other.domain = word->second.domain;
    }
    const bool is_in_domain = other.jetstream && other.domain == known.domain;
    if (is_in_domain && other.can_replicate) out.raft_peers.push_back(other.name);
    else if (is_in_domain ? other.runs != software::nats_server
                          : other.runs == software::old_troupe && !is_heard)
      out.old_troupe_peers.push_back(other.name);
    if (other.jetstream) count_jetstream(out, id, other, known);
  }
  // A nats-server without JetStream sends its clients' requests to those that have it.
  for (const auto& [id, other] : servers)
    if (out.hides_jetstream && other.runs == software::nats_server && !other.jetstream)
      out.borders[id] = api_border::hidden;
  for (std::vector<std::string>* const list :
       {&out.awaited, &out.raft_peers, &out.old_troupe_peers})
    std::ranges::sort(*list);
  return out;
}

} // namespace troupe
