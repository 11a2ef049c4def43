#include "actors/jetstream/replica/group_info.hpp"

#include <algorithm>
#include <string>

#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/placement_rules.hpp"

namespace troupe::jetstream {

void describe_members(const group_view& group, cluster_info& out) {
  const raft::group_member& member = group.member;
  const nanos now = group.port.home().now();
  for (const raft::peer_status& peer : member.peers()) {
    const raft::peer_state* state = group.port.peer(peer.node);
    replica_info& shown = out.replicas.emplace_back();
    shown.name = group.tools.name_of(peer.node);
    shown.current = peer.is_current;
    shown.offline = state == nullptr || !state->is_up;
    if (state != nullptr) shown.active = std::max(now - state->last_heard, nanos{1});
    shown.lag = peer.lag;
    shown.peer = raft::to_text(peer.node);
    shown.pending = !peer.is_voter;
  }
  if (member.leader() != raft::node_id{}) {
    out.leader = group.tools.name_of(member.leader());
  } else {
    replica_info& own = out.replicas.emplace_back();
    own.name = group.tools.name_of(member.self());
    own.peer = raft::to_text(member.self());
  }
  std::ranges::sort(out.replicas, {}, &replica_info::name);
}

std::optional<api_error> choose_successor(const group_view& group, const stream_placement& wanted,
                                          raft::node_id& to) {
  const auto refuse = [](const std::string& why) {
    return make_api_error(api_errc::cluster_no_peers, why);
  };
  const auto is_preferred = [&](raft::node_id node) {
    return wanted.preferred == group.tools.name_of(node) || wanted.preferred == raft::to_text(node);
  };
  const bool has_preferred = !wanted.preferred.empty();
  const std::string preferred = "preferred server " + go_quote(wanted.preferred);
  if (has_preferred && is_preferred(group.member.self()))
    return refuse(preferred + " is already leader");
  bool is_known = false;
  for (const raft::peer_status& peer : group.member.peers()) {
    if (has_preferred && !is_preferred(peer.node)) continue;
    is_known = true;
    const raft::peer_state* state = group.port.peer(peer.node);
    if (!peer.may_lead || peer.reluctant >= raft::reluctance::hole || state == nullptr) continue;
    if (!has_preferred && !fits_placement(state->facts.cluster, state->facts.tags, wanted))
      continue;
    to = wanted == stream_placement{} ? raft::node_id{} : peer.node;
    return std::nullopt;
  }
  if (has_preferred && !is_known) return refuse(preferred + " not known");
  return refuse("no replacement peer connected");
}

} // namespace troupe::jetstream
