#include "actors/jetstream/meta/placement.hpp"

#include <algorithm>
#include <cstddef>
#include <set>
#include <tuple>
#include <utility>

#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/text.hpp"

namespace troupe::jetstream {
namespace {

/// Why nodes were left out.
struct placement_reasons {
  bool is_offline = false, is_excluded = false, lacks_room = false, is_not_unique = false;
  bool has_most_groups = false;
  std::set<std::string> unmatched, excluded;

  std::string text() const {
    std::string out = "no suitable peers for placement";
    const auto list = [&out](const char* head, const std::set<std::string>& tags) {
      if (tags.empty()) return;
      out += head;
      for (const std::string& tag : tags)
        out += (tag == *tags.begin() ? "'" : ", '") + tag + "'";
      out += ']';
    };
    if (is_offline) out += ", peer offline";
    if (is_excluded) out += ", exclude tag set";
    if (lacks_room) out += ", insufficient storage";
    if (is_not_unique) out += ", server tag not unique";
    if (has_most_groups) out += ", miscellaneous issue (max_ha_assets)";
    list(", tags not matched [", unmatched);
    list(", tags excluded [", excluded);
    return out;
  }
};

bool fits_tags(std::span<const std::string> tags, std::span<const std::string> wanted,
               placement_reasons& why) {
  for (const std::string& tag : wanted) {
    if (fits_tag(tags, tag)) continue;
    if (tag.starts_with('!')) why.excluded.insert(tag.substr(1));
    else why.unmatched.insert(tag);
    return false;
  }
  return true;
}

struct placement_candidate {
  const catalog_node* node = nullptr;
  bool is_up = false;
  node_load load;
  bool is_kept = false;
};

/// Restores and migrations that run at the same time would otherwise all choose one node.
node_load load_with_restores(const meta_catalog& catalog, raft::node_id node) {
  node_load load = catalog.load_of(node);
  for (const auto& [account, in] : catalog.restores())
    for (const auto& [name, stream] : in.streams)
      if (has_node(stream->peers, node)) ++load.streams;
  return load;
}

bool is_node_full(const meta_catalog& catalog, const placement_request& request,
                  raft::node_id node) {
  const auto at = std::ranges::find(request.heard, node, &heard_node::id);
  if (at == request.heard.end()) return false;
  const bool is_memory = request.config.storage == storage_type::memory;
  if ((is_memory ? at->memory_room : at->disk_room) == 0) return true;
  // A client may create a stream as soon as it has deleted the one that filled the node.
  return (is_memory ? at->is_memory_full : at->is_disk_full)
         && std::ranges::none_of(catalog.tombstones(), [node](const auto& one) {
              return has_node(one.second.nodes, node);
            });
}

bool takes_replica(const meta_catalog& catalog, const placement_request& request,
                   const placement_candidate& one, placement_reasons& why) {
  const stream_config& config = request.config;
  const bool is_new = !has_node(request.holders, one.node->id);
  if (has_tag(one.node->tags, "!jetstream")) why.is_excluded = true;
  else if (request.adds_only_up && !one.is_up && !one.is_kept) why.is_offline = true;
  else if (is_new
           && (has_node(request.too_small, one.node->id)
               || is_node_full(catalog, request, one.node->id)
               || !has_room(catalog, request.heard, one.node->id, config.storage,
                            reserved_bytes_of(config))))
    why.lacks_room = true;
  else if (is_new && config.num_replicas > 1 && request.max_ha_assets > 0
           && one.load.groups >= request.max_ha_assets)
    why.has_most_groups = true;
  else return !config.placement || fits_tags(one.node->tags, config.placement->tags, why);
  return false;
}

std::vector<placement_candidate> candidates_in(const meta_catalog& catalog,
                                               const placement_request& request,
                                               std::string_view cluster, placement_reasons& why) {
  const stream_config& config = request.config;
  std::vector<placement_candidate> out;
  for (const auto& [id, node] : catalog.nodes()) {
    if (has_node(request.barred, id) || catalog.role_of(id) != node_role::member) continue;
    const auto heard = std::ranges::find(request.heard, id, &heard_node::id);
    const placement_candidate one{&node, heard != request.heard.end() && heard->is_up,
                                  load_with_restores(catalog, id), has_node(request.kept, id)};
    if ((one.is_kept && !request.is_move)
        || (node.cluster == cluster && takes_replica(catalog, request, one, why)))
      out.push_back(one);
  }
  std::ranges::stable_sort(out, {}, [&](const placement_candidate& one) {
    return std::tuple{!one.is_kept, !one.is_up, std::ranges::find(request.kept, one.node->id),
                      config.num_replicas > 1 ? one.load.groups : 0, one.load.streams};
  });
  return out;
}

/// Keeps the first node of each value of the tag.
void keep_unique(std::vector<placement_candidate>& candidates, const placement_request& request,
                 placement_reasons& why) {
  const auto is_unique_tag = [&](const std::string& tag) {
    return same_ignoring_case(std::string_view(tag).substr(0, request.unique_tag.size()),
                              request.unique_tag);
  };
  const auto& placement = request.config.placement;
  if (request.unique_tag.empty()
      || (placement && std::ranges::any_of(placement->tags, is_unique_tag)))
    return;
  std::set<std::string> seen;
  std::vector<placement_candidate> kept;
  for (const placement_candidate& one : candidates) {
    const auto tag = std::ranges::find_if(one.node->tags, is_unique_tag);
    const bool is_unique = tag != one.node->tags.end() && seen.insert(*tag).second;
    if (is_unique || (one.is_kept && !request.is_move)) kept.push_back(one);
    else why.is_not_unique = true;
  }
  candidates = std::move(kept);
}

std::vector<std::string> clusters_to_try(const meta_catalog& catalog,
                                         const placement_request& request) {
  const auto& placement = request.config.placement;
  if (placement && !placement->cluster.empty()) return {placement->cluster};
  std::vector<std::string> out{std::string(request.client_cluster)};
  if (!request.is_move) return out;
  for (const auto& [id, node] : catalog.nodes())
    if (std::ranges::count(out, node.cluster) == 0) out.push_back(node.cluster);
  return out;
}

} // namespace

std::optional<api_error> place_stream(const meta_catalog& catalog, const placement_request& request,
                                      std::vector<raft::node_id>& peers) {
  const auto wanted = static_cast<std::size_t>(request.config.num_replicas);
  placement_reasons why;
  for (const std::string& cluster : clusters_to_try(catalog, request)) {
    std::vector<placement_candidate> chosen = candidates_in(catalog, request, cluster, why);
    keep_unique(chosen, request, why);
    if (chosen.size() < wanted) continue;
    chosen.resize(wanted);
    const auto up = std::ranges::count_if(chosen, &placement_candidate::is_up);
    if (!request.adds_only_up && up <= std::ssize(chosen) / 2) {
      why.is_offline = true;
      continue;
    }
    std::ranges::stable_sort(chosen, {}, [](const placement_candidate& one) {
      return std::pair{!one.is_up, one.load.first_peer_of};
    });
    peers.clear();
    for (const placement_candidate& one : chosen)
      peers.push_back(one.node->id);
    return std::nullopt;
  }
  return make_api_error(api_errc::cluster_no_peers, why.text());
}

bool has_room(const meta_catalog& catalog, std::span<const heard_node> heard, raft::node_id node,
              storage_type kind, std::int64_t bytes) {
  const auto at = std::ranges::find(heard, node, &heard_node::id);
  if (at == heard.end() || bytes <= 0) return true;
  const bool is_memory = kind == storage_type::memory;
  const std::int64_t room = is_memory ? at->memory_room : at->disk_room;
  const node_load load = catalog.load_of(node);
  const std::int64_t reserved = is_memory ? load.reserved_memory : load.reserved_storage;
  return room < 0 || (reserved >= 0 && bytes <= room - reserved);
}

} // namespace troupe::jetstream
