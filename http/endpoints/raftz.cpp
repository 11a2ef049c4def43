#include "http/endpoints/raftz.hpp"

#include <algorithm>
#include <vector>

#include "http/endpoints/raft_groups.hpp"
#include "http/render.hpp"

namespace troupe::http {
namespace {

void write_raftz_peers(json_writer& w, const shown_group& group) {
  const observe::group_snapshot& own = *group.member;
  w.key("peers");
  w.begin_object();
  for (const replica_info& peer : group.info->replicas) {
    if (peer.peer == own.self) continue;
    w.key(peer.peer);
    w.begin_object();
    w.member("name", peer.name);
    w.member("known", !peer.pending);
    if (own.is_leader())
      w.member_if("last_replicated_index", own.committed - std::min(own.committed, peer.lag));
    if (peer.active > nanoseconds{}) w.member("last_seen", format_rtt(peer.active));
    w.end_object();
  }
  w.end_object();
}

const char* raftz_state(const observe::group_snapshot& own) {
  if (own.is_leader()) return "LEADER";
  return own.leader.empty() && own.is_voter && !own.is_receiving ? "CANDIDATE" : "FOLLOWER";
}

void write_raftz_group(json_writer& w, const shown_group& group, const std::string& system) {
  const observe::group_snapshot& own = *group.member;
  w.key(group.name);
  w.begin_object();
  w.member("id", own.self);
  w.member("state", raftz_state(own));
  w.member("size", own.voters);
  w.member("quorum_needed", own.voters / 2 + 1);
  w.member_if("observer", !own.is_voter);
  w.member("committed", own.committed);
  w.member("applied", own.applied);
  w.member_if("catching_up", own.is_receiving);
  w.member_if("leader", own.leader);
  if (own.leader_since) w.member("leader_since", to_text(*own.leader_since));
  w.member("ever_had_leader", own.leaders_seen > 0);
  w.member("term", own.term);
  w.member_if("voted_for", own.vote);
  w.member("pterm", own.last_term);
  w.member("pindex", own.last_index);
  w.member("system_account", true);
  w.member("traffic_account", system);
  // A member handles these at once, without a queue.
  for (const char* queue : {"ipq_proposal_len", "ipq_entry_len", "ipq_resp_len"})
    w.member(queue, 0);
  w.member("ipq_apply_len", own.committed - own.applied);
  stream_state wal;
  wal.first_seq = own.first_index;
  wal.last_seq = own.last_index;
  wal.messages = own.last_index + 1 - own.first_index;
  w.key("wal");
  write_json(w, wal);
  write_raftz_peers(w, group);
  w.end_object();
}

} // namespace

result<std::string> render_raftz(const raftz_options& options,
                                 const observe::jetstream_snapshot* all) {
  if (all == nullptr || !all->is_clustered() || !all->replication)
    return troupe::error{errc::not_found, "No Raft nodes registered"};
  const std::string& system = all->replication->system_account;
  const std::string& account = options.account.empty() ? system : options.account;
  std::vector<shown_group> groups = groups_of(*all);
  std::erase_if(groups, [&](const shown_group& one) {
    return one.account != account || (!options.group.empty() && one.name != options.group);
  });
  std::ranges::sort(groups, {}, &shown_group::name);
  return document([&](json_writer& w) {
    if (groups.empty()) return;
    w.key(account);
    w.begin_object();
    for (const shown_group& group : groups)
      write_raftz_group(w, group, system);
    w.end_object();
  });
}

} // namespace troupe::http
