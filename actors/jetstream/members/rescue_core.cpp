#include "actors/jetstream/members/rescue_core.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::jetstream {

namespace {

/// All its servers are removed, and others have been given empty replicas.
bool has_only_new_peers(const meta_catalog& catalog, const stream_assignment& stream) {
  return stream.is_changing()
         && std::ranges::all_of(stream.moves.change.origin,
                                [&](raft::node_id node) { return catalog.is_gone(node); });
}

} // namespace

std::optional<raft::node_id> choose_survivor(std::uint64_t group, const standings& earlier,
                                             const standings& now,
                                             const std::vector<raft::node_id>& members) {
  for (const standings* look : {&earlier, &now}) {
    if (!look->contains(group)) return std::nullopt;
    for (const auto& [node, standing] : look->at(group))
      if (!standing.is_stranded && has_node(members, node)) return std::nullopt;
  }
  const auto& replicas = now.at(group);
  const auto rank = [&](raft::node_id node) {
    const stranded_board::standing& one = replicas.at(node);
    return std::tuple{one.is_whole && one.last.index != raft::log_index{}, !one.is_whole,
                      one.last.term, one.last.index};
  };
  std::optional<raft::node_id> best;
  for (const raft::node_id node : members)
    if (replicas.contains(node) && (!best || rank(node) > rank(*best))) best = node;
  return best;
}

bool names_stream(std::string_view given, const std::string& account, const std::string& stream) {
  return given.empty() || given == stream || given == (account + '/').append(stream);
}

rescue_plan plan_rescue(const meta_catalog& catalog, std::string_view name,
                        const standings& earlier, const standings& now) {
  rescue_plan out;
  for (const auto& [account, in] : catalog.accounts())
    for (const auto& [its_name, stream] : in.streams) {
      if (!names_stream(name, account, its_name)) continue;
      const auto survivor = choose_survivor(stream->group(), earlier, now, stream->peers);
      if (!survivor) {
        if (has_only_new_peers(catalog, *stream)
            || choose_survivor(stream->group(), now, now, stream->peers))
          out.undecided.push_back(stream->label());
        continue;
      }
      const auto& replicas = now.at(stream->group());
      const stranded_board::standing& best = replicas.at(*survivor);
      const bool may_return = std::ranges::any_of(stream->peers, [&](raft::node_id node) {
        return !replicas.contains(node) && !catalog.is_gone(node);
      });
      if (may_return && (!best.is_whole || best.last.index == raft::log_index{}))
        out.without_copy.push_back(stream->label());
      else out.call.streams.push_back({{account, its_name, stream->version}, *survivor});
    }
  return out;
}

} // namespace troupe::jetstream
