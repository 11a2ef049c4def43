#include "actors/jetstream/members/peer_planner.hpp"

#include <algorithm>

#include "actors/jetstream/members/peer_steps.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {

namespace {

peer_planner::outcome check_other_change(const stream_assignment& stream, bool moves) {
  if (!stream.is_changing()) return std::nullopt;
  if (stream.moves.change.kind == change_kind::move)
    return make_api_error(api_errc::stream_move_in_progress);
  if (moves) return make_api_error(api_errc::stream_reconfigure_in_progress);
  return std::nullopt;
}

} // namespace

const stream_config& peer_planner::config_of(const stream_assignment& stream) const {
  return *catalog_.account(stream.account).registry.find(stream.name);
}

std::uint64_t peer_planner::need_of(const stream_assignment& stream,
                                    const stream_config& config) const {
  return std::max(view_.size_of(stream.id),
                  static_cast<std::uint64_t>(std::max<std::int64_t>(reserved_bytes_of(config), 0)));
}

peer_planner::bytes_by_node& peer_planner::needs() {
  if (needs_) return *needs_;
  bytes_by_node& all = needs_.emplace();
  for (const auto& [account, in] : catalog_.accounts())
    for (const auto& [name, stream] : in.streams) {
      const stream_config& config = *in.registry.find(name);
      const std::uint64_t bytes = need_of(*stream, config);
      for (const raft::node_id peer : stream->peers)
        all[{peer, config.storage}] += bytes;
      for (const raft::node_id wanted : stream->moves.change.wanted)
        if (!has_node(stream->peers, wanted)) all[{wanted, config.storage}] += bytes;
    }
  return all;
}

std::vector<raft::node_id> peer_planner::too_small_for(std::uint64_t bytes, storage_type kind) {
  std::vector<raft::node_id> out;
  for (const heard_node& node : view_.nodes) {
    const std::int64_t room = kind == storage_type::memory ? node.memory_room : node.disk_room;
    if (bytes > 0 && room >= 0
        && needs()[{node.id, kind}] + bytes > static_cast<std::uint64_t>(room))
      out.push_back(node.id);
  }
  return out;
}

placement_request peer_planner::request_for(const stream_assignment& stream,
                                            const stream_config& config) {
  placement_request out{config, {}, view_.unique_tag, view_.nodes, view_.max_ha_assets};
  out.kept = stream.goal();
  out.holders = stream.peers;
  out.is_move = false;
  out.too_small = too_small_for(need_of(stream, config), config.storage);
  if (const auto node = catalog_.nodes().find(out.kept.front()); node != catalog_.nodes().end())
    out.client_cluster = node->second.cluster;
  return out;
}

bool peer_planner::wish(stream_assignment& stream, const stream_config& config,
                        std::vector<raft::node_id> wanted, change_kind kind) {
  if (std::ranges::is_permutation(wanted, stream.goal())) return false;
  for (const raft::node_id node : wanted)
    if (needs_ && !has_node(stream.peers, node))
      (*needs_)[{node, config.storage}] += need_of(stream, config);
  std::erase_if(stream.moves.evacuated, [&](raft::node_id node) { return has_node(wanted, node); });
  wish_peers(stream, std::move(wanted), kind, view_.wall,
             std::max<std::uint64_t>(random_(), value(raft::calls_group) + 1));
  return true;
}

peer_planner::outcome peer_planner::update(stream_assignment& stream, const stream_config& next,
                                           raft::node_id leader) {
  const stream_config& old = config_of(stream);
  const bool scales = next.num_replicas != old.num_replicas;
  const bool moves = next.placement && next.placement != old.placement;
  if (!scales && !moves) return std::nullopt;
  if (auto why = check_other_change(stream, moves)) return why;
  if (scales && moves) return make_api_error(api_errc::stream_move_and_scale);
  stream.moves.evacuated.clear();
  placement_request request = request_for(stream, next);
  request.is_move = moves;
  std::ranges::stable_sort(request.kept, {}, [&](raft::node_id node) {
    return std::pair{node != leader, !has_node(stream.moves.change.origin, node)};
  });
  std::vector<raft::node_id> wanted;
  if (auto why = place_stream(catalog_, request, wanted)) return why;
  wish(stream, next, std::move(wanted), moves ? change_kind::move : change_kind::scaling);
  return std::nullopt;
}

peer_planner::outcome peer_planner::replace(stream_assignment& stream, raft::node_id node,
                                            change_kind kind,
                                            const std::vector<std::string>& tags) {
  if (!has_node(stream.goal(), node)) return make_api_error(api_errc::cluster_peer_not_member);
  stream_config config = config_of(stream);
  config.num_replicas = std::ssize(stream.goal());
  if (!config.placement) config.placement.emplace();
  config.placement->tags.insert(config.placement->tags.end(), tags.begin(), tags.end());
  placement_request request = request_for(stream, config);
  request.barred.push_back(node);
  request.adds_only_up = true;
  std::vector<raft::node_id> wanted;
  outcome why = place_stream(catalog_, request, wanted);
  // An operator's move may take the whole stream to another cluster.
  request.is_move = true;
  if (why && (kind != change_kind::move || place_stream(catalog_, request, wanted))) return why;
  wish(stream, config, std::move(wanted), stream.is_changing() ? stream.moves.change.kind : kind);
  return std::nullopt;
}

peer_planner::outcome peer_planner::evacuate(stream_assignment& stream, raft::node_id node) {
  const stream_config& config = config_of(stream);
  if (outcome why = replace(stream, node, change_kind::scaling)) {
    std::vector<raft::node_id> rest = stream.goal();
    std::erase(rest, node);
    const auto up =
        std::ranges::count_if(rest, [this](raft::node_id one) { return view_.is_up(one); });
    if (up <= config.num_replicas / 2 || up <= std::ssize(rest) / 2) return why;
    wish(stream, config, std::move(rest), stream.moves.change.kind);
  }
  if (std::ssize(stream.goal()) < config.num_replicas) stream.moves.evacuated.push_back(node);
  return std::nullopt;
}

peer_planner::outcome peer_planner::move(stream_assignment& stream, const move_request& asked) {
  raft::node_id from = stream.goal().front();
  if (!asked.server.empty()) {
    const catalog_node* node = catalog_.find_node(asked.server);
    if (node == nullptr || (!asked.cluster.empty() && asked.cluster != node->cluster))
      return make_api_error(api_errc::cluster_server_not_member);
    from = node->id;
  }
  if (auto why = check_other_change(stream, true)) return why;
  return replace(stream, from, change_kind::move, asked.tags);
}

peer_planner::outcome peer_planner::cancel(stream_assignment& stream) {
  const auto origin = read_stream_config(stream.moves.change.origin_config);
  if (!stream.is_changing() || !origin)
    return make_api_error(api_errc::stream_reconfigure_not_in_progress);
  stream_config config = config_of(stream);
  config.num_replicas = origin->num_replicas;
  config.placement = origin->placement;
  wish(stream, config, stream.moves.change.origin, change_kind::scaling);
  // An adopted stream may lack its storage type. Written so, no node could read the entry.
  if (config.storage == storage_type::unset) config.storage = storage_type::file;
  stream.config = to_json(config);
  mend(stream, config);
  return std::nullopt;
}

bool peer_planner::needs_mending(const stream_assignment& stream,
                                 const stream_config& config) const {
  return std::ssize(stream.goal()) != std::max<std::int64_t>(config.num_replicas, 1)
         || std::ranges::any_of(stream.goal(), [this](raft::node_id node) {
              return catalog_.role_of(node) != node_role::member;
            });
}

bool peer_planner::awaits_survivor(const stream_assignment& stream) const {
  const std::vector<raft::node_id>& wanted = stream.moves.change.wanted;
  return wanted.size() == 1 && stream.peers.size() == 2
         && catalog_.role_of(wanted.front()) == node_role::member
         && std::ranges::all_of(
             stream.peers,
             [&](raft::node_id node) { return view_.is_up(node) == (node == wanted.front()); })
         && has_node(stream.peers, wanted.front());
}

bool peer_planner::mend(stream_assignment& stream, stream_config config) {
  if (!needs_mending(stream, config) || awaits_survivor(stream)) return false;
  placement_request request = request_for(stream, config);
  request.adds_only_up = true;
  // Only the servers that depart may be dropped for want of a successor.
  const std::int64_t staying = std::ranges::count_if(stream.goal(), [this](raft::node_id node) {
    return catalog_.role_of(node) == node_role::member;
  });
  config.num_replicas = std::clamp<std::int64_t>(config.num_replicas, 1, 5);
  const std::int64_t least = std::clamp<std::int64_t>(staying, 1, config.num_replicas);
  const std::int64_t all = config.num_replicas;
  if (staying > all / 2) request.barred = stream.moves.evacuated;
  for (std::vector<raft::node_id> wanted; config.num_replicas >= least; --config.num_replicas) {
    if (place_stream(catalog_, request, wanted)) continue;
    if (config.num_replicas == all) stream.moves.evacuated.clear();
    return wish(stream, config, std::move(wanted), stream.moves.change.kind);
  }
  return false;
}

} // namespace troupe::jetstream
