#include "actors/session/link_census.hpp"

#include <algorithm>

#include "protocol/raft/names.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

using software = linked_server::software;
using relation = observe::jetstream_peer::relation;

/// Members replicate whatever their option `domain` is, so that it can change server by server.
bool shares_domain(const linked_server& other, const census_input& own) {
  return other.domain == own.domain
         || (own.can_replicate && other.can_replicate
             && own.members.contains(raft::node_id_of(other.name)));
}

relation relation_of(const linked_server& other, const census_input& own) {
  if (other.runs == software::nats_server) return relation::nats_server;
  if (!own.can_replicate) return relation::unfit_here;
  if (!other.can_replicate) return relation::unfit_there;
  return shares_domain(other, own) ? relation::replicates : relation::other_domain;
}

void count_jetstream(link_census& to, const std::string& id, const linked_server& other,
                     const census_input& own) {
  const relation is = relation_of(other, own);
  const bool is_apart = !own.domain.empty() && !other.domain.empty() && !shares_domain(other, own);
  if (is_apart && !other.gateway.empty()) return;
  const bool is_foreign = own.jetstream && is != relation::replicates && !is_apart;
  to.jetstream_peers.push_back({id, other.name, other.domain, is, is_foreign});
  if (is == relation::replicates && other.domain != own.domain)
    to.borders[id] = api_border::own_gates;
  if (!is_foreign) return;
  const bool is_origin = own.migrates && is == relation::nats_server && other.gateway.empty();
  to.borders[id] = is_origin ? api_border::migrating : api_border::closed;
  if (!other.gateway.empty()) to.foreign_clusters.insert(other.gateway);
  to.hides_jetstream = to.hides_jetstream || is == relation::nats_server;
}

bool has_means(const config::server_options& options) {
  return options.jetstream && !options.server_name.empty()
         && !config::system_account_of(options).empty();
}

bool has_peers(const config::server_options& options) {
  return options.cluster.port != 0 || options.gateway.port != 0;
}

uplink_state uplink_of(const census_input& known) {
  if (!known.may_extend || known.is_extended == false) return uplink_state::none;
  return known.is_extended ? uplink_state::shared : uplink_state::awaited;
}

} // namespace

bool can_replicate(const config::server_options& options) {
  return has_means(options) && (has_peers(options) || may_extend(options));
}

bool extends_by(const config::server_options& options, const config::leaf_remote_options& remote) {
  using enum config::extension_wish;
  const auto denies_raft = [](const std::string& rule) {
    return subjects_collide(rule, "$NRG.T.>");
  };
  return has_means(options) && !remote.disabled
         && remote.account == config::system_account_of(options)
         && options.js.extension != no_extend
         && (has_peers(options) || options.js.extension == will_extend) && may_be_extended(options)
         && std::ranges::none_of(remote.deny_imports, denies_raft)
         && std::ranges::none_of(remote.deny_exports, denies_raft);
}

bool may_extend(const config::server_options& options) {
  return std::ranges::any_of(options.leafnodes.remotes,
                             [&](const auto& remote) { return extends_by(options, remote); });
}

bool may_be_extended(const config::server_options& options) {
  const bool will_extend = options.js.extension == config::extension_wish::will_extend;
  // With remotes of its own the hint is about those.
  if (options.js.extension == config::extension_wish::no_extend
      && options.leafnodes.remotes.empty())
    return false;
  // An account with an empty default domain uses the other side's API as its own.
  if (std::ranges::any_of(options.default_js_domain,
                          [](const auto& one) { return one.second.empty(); }))
    return false;
  if (!options.jetstream) return will_extend || !options.js.domain.empty();
  return has_means(options)
         && (has_peers(options) || (will_extend && !options.leafnodes.remotes.empty()));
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
  out.uplink = uplink_of(known);
  out.must_extend = known.will_extend && out.uplink != uplink_state::none;
  for (auto& [id, other] : servers) {
    if (!other.gateway.empty()) out.gateways.insert(other.gateway);
    const auto word = known.announced.find(id);
    if (word != known.announced.end() && other.runs == software::nats_server) {
      // nats-server's first STATSZ may precede the start of its JetStream.
      other.jetstream = other.jetstream || word->second.is_on;
      other.domain = word->second.domain;
    }
    const bool is_in_domain = other.jetstream && shares_domain(other, known);
    if (is_in_domain && other.can_replicate) out.raft_peers.push_back(other.name);
    else if (is_in_domain && other.runs == software::troupe) out.unfit_peers.push_back(other.name);
    if (other.jetstream) count_jetstream(out, id, other, known);
  }
  // A nats-server without JetStream sends its clients' requests to those that have it.
  for (const auto& [id, other] : servers)
    if (out.hides_jetstream && other.runs == software::nats_server && !other.jetstream)
      out.borders[id] = api_border::hidden;
  for (std::vector<std::string>* const list : {&out.awaited, &out.raft_peers, &out.unfit_peers})
    std::ranges::sort(*list);
  return out;
}

} // namespace troupe
