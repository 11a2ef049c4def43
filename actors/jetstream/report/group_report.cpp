#include "actors/jetstream/report/group_report.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/jetstream/report/cluster_board.hpp"

namespace troupe::jetstream {

leader_watch::event watch_leader(const group_view& group, leader_watch& watch) {
  const raft::group_member& member = group.member;
  // An unfit node hears no leader. A fit voter reports whether there is none.
  const auto is_fit_peer = [&](raft::node_id n) {
    return n != member.self() && group.port.is_up(n);
  };
  if (member.leader() == raft::node_id{} && group.port.stands_aside()
      && std::ranges::any_of(member.members().voters, is_fit_peer)) {
    watch.suspend();
    return leader_watch::event::none;
  }
  const leader_watch::event what =
      watch.step(member.leader() != raft::node_id{}, member.term(), group.port.home().now());
  if (what == leader_watch::event::new_leader && member.is_leader())
    group.tools.board->count(&observe::replication_counters::elections_won, 1);
  if (what == leader_watch::event::quorum_lost)
    group.tools.board->count(&observe::replication_counters::quorum_losses, 1);
  return what;
}

bool counts_as_current(const group_view& group, bool is_ready, election_grace& grace,
                       bool is_near) {
  using state = election_grace::state;
  const raft::group_member& member = group.member;
  const auto is_up = [&](raft::node_id n) { return n == member.self() || group.port.is_up(n); };
  state found = state::faulty;
  const bool is_fit = group.port.is_fit() || !member.has_log();
  if (is_ready && is_fit && !member.is_receiving() && !member.needs_transfer()
      && !member.is_in_doubt()) {
    if (member.leader() != raft::node_id{} && member.is_current() && is_near)
      found = state::current;
    else if (member.members().is_voter(member.self())
             && std::ranges::all_of(member.members().voters, is_up))
      found = state::electing;
  }
  return grace.step(found, group.port.home().now());
}

std::shared_ptr<observe::group_snapshot> snapshot_group(const raft::group_member& member,
                                                        const leader_watch& watch,
                                                        std::optional<api_time> leader_since) {
  const auto text = [](raft::node_id node) {
    return node == raft::node_id{} ? std::string() : raft::to_text(node);
  };
  auto out = std::make_shared<observe::group_snapshot>();
  out->self = text(member.self());
  out->leader = text(member.leader());
  out->vote = text(member.voted_for());
  out->term = value(member.term());
  out->committed = value(member.committed());
  // A leader runs ahead of the commit; tools subtract the two.
  out->applied = std::min(value(member.applied().index), out->committed);
  out->first_index = value(member.first_index());
  out->last_index = value(member.last().index);
  out->last_term = value(member.last().term);
  out->leader_committed = value(member.progress_of_leader().commit);
  out->voters = member.members().voters.size();
  out->leaders_seen = watch.leaders();
  out->leader_since = leader_since;
  out->is_voter = member.members().is_voter(member.self());
  out->is_receiving = member.is_receiving() || member.needs_transfer();
  out->is_in_doubt = member.is_in_doubt();
  return out;
}

std::vector<replica_info> all_replicas(const group_view& group) {
  cluster_info info;
  describe_members(group, info);
  if (!info.leader.empty()) {
    replica_info& own = info.replicas.emplace_back();
    own.name = group.tools.name_of(group.member.self());
    own.peer = raft::to_text(group.member.self());
    own.current = true;
    std::ranges::sort(info.replicas, {}, &replica_info::name);
  }
  return std::move(info.replicas);
}

} // namespace troupe::jetstream
