#include "actors/jetstream/replica/missing_peers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

std::string name_list(std::span<const raft::node_id> nodes, const cluster_tools& tools) {
  constexpr std::size_t most_names = 10;
  std::vector<std::string> names;
  for (const raft::node_id node : nodes)
    names.push_back(tools.name_of(node));
  std::ranges::sort(names);
  std::string out;
  for (std::size_t n = 0; n < std::min(names.size(), most_names); ++n)
    out.append(n == 0 ? "" : ", ").append(names[n]);
  if (names.size() > most_names) out += ", ...";
  return out;
}

std::string missing_text(std::span<const raft::node_id> nodes, const raft::raft_port& port,
                         const cluster_tools& tools) {
  std::vector<raft::node_id> down(nodes.begin(), nodes.end());
  std::erase_if(down, [&](raft::node_id node) { return port.is_up(node); });
  return down.empty() ? std::string() : " (down: " + name_list(down, tools) + ")";
}

stranded_board::standing standing_of(const raft::group_member& member, const raft::raft_port& port,
                                     std::span<const raft::node_id> holders) {
  const auto is_up = [&](raft::node_id node) { return port.is_up(node); };
  const raft::membership& all = member.members();
  const bool are_all_up = !all.voters.empty() && std::ranges::all_of(all.voters, is_up)
                          && std::ranges::all_of(all.learners, is_up)
                          && std::ranges::all_of(holders, is_up);
  return {member.leader() == raft::node_id{} && !are_all_up, !member.is_receiving(), member.last(),
          member.has_settled_members() ? all.voters : std::vector<raft::node_id>{}};
}

void report_possible_loss(const std::string& account, const std::string& stream,
                          const std::string& how) {
  log::warn("Stream '{} > {}' {}. Confirmed messages may be lost", account, stream, how);
  observe::incident event;
  event.kind = observe::incident_kind::possible_loss;
  event.account = account;
  event.reason = event.stream = stream;
  event.detail = "It " + how;
  observe::record_incident(std::move(event));
}

} // namespace troupe::jetstream
