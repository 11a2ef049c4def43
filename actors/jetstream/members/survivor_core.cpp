#include "actors/jetstream/members/survivor_core.hpp"

#include <algorithm>
#include <cstddef>
#include <map>

namespace troupe::jetstream {

namespace {

bool is_given_up(const stream_assignment& stream, raft::node_id node,
                 std::span<const raft::node_id> absent) {
  return has_node(absent, node) && has_node(stream.peers, node) && !has_node(stream.goal(), node);
}

/// Returns whether at most half of the voters are missing, all of those are removed, and the sound
/// ones among the others are no majority.
bool lacks_only_removed_voters(const meta_catalog& catalog, std::span<const raft::node_id> voters,
                               const std::map<raft::node_id, stranded_board::standing>& replicas) {
  std::size_t removed = 0, sound = 0;
  for (const raft::node_id voter : voters) {
    const auto found = replicas.find(voter);
    if (found == replicas.end()) {
      if (catalog.role_of(voter) != node_role::removed) return false;
      ++removed;
    } else if (!found->second.settled_voters.empty()) {
      ++sound;
    }
  }
  return removed > 0 && removed <= voters.size() / 2 && sound <= voters.size() / 2;
}

} // namespace

std::vector<assignment_ptr> streams_leaving(const meta_catalog& catalog,
                                            std::span<const raft::node_id> absent) {
  std::vector<assignment_ptr> out;
  if (absent.empty()) return out;
  for (const auto& [account, in] : catalog.accounts())
    for (const auto& [name, stream] : in.streams) {
      const stream_assignment& entry = *stream;
      const auto is_left = [&](raft::node_id node) { return is_given_up(entry, node, absent); };
      if (entry.unsupported.empty() && std::ranges::any_of(entry.peers, is_left))
        out.push_back(stream);
    }
  return out;
}

survival_plan plan_survival(const meta_catalog& catalog, std::span<const assignment_ptr> streams,
                            std::span<const raft::node_id> absent, const standings& earlier,
                            const standings& now) {
  survival_plan out;
  for (const assignment_ptr& entry : streams) {
    const stream_assignment& stream = *entry;
    const auto survivor = choose_survivor(stream.group(), earlier, now, stream.peers);
    if (!survivor || !has_node(stream.goal(), *survivor)) continue;
    const auto& replicas = now.at(stream.group());
    const stranded_board::standing& best = replicas.at(*survivor);
    const std::vector<raft::node_id>& voters = best.settled_voters;
    if (!best.is_whole || !has_node(voters, *survivor)) continue;
    const stream_version version{stream.account, stream.name, stream.version};
    if (voters.size() != 2) {
      const bool is_in_memory =
          outline_stream_config(stream.name, stream.config).storage == storage_type::memory;
      if (!is_in_memory || !lacks_only_removed_voters(catalog, voters, replicas)) continue;
      out.call.streams.push_back({version, *survivor});
      out.lossy.insert(stream.id);
      continue;
    }
    const raft::node_id other = voters.front() == *survivor ? voters.back() : voters.front();
    if (!is_given_up(stream, other, absent) || !has_node(stream.steady, *survivor)) continue;
    // Only a removed server is worth the target of a move.
    if (stream.moves.change.kind == change_kind::move && !catalog.is_gone(other)) continue;
    // Two further replicas could become a majority before they hear that they are to be deleted.
    if (stream.peers.size() == 3) out.call.pairs.push_back({version, *survivor, other});
    else if (stream.peers.size() == 2 && stream.moves.leaving.empty())
      out.call.streams.push_back({version, *survivor});
  }
  return out;
}

} // namespace troupe::jetstream
