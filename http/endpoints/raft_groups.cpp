#include "http/endpoints/raft_groups.hpp"

#include <algorithm>

namespace troupe::http {

std::string_view shown_group::role() const {
  if (member->leader.empty()) return "leaderless";
  return member->is_leader() ? "leader" : "follower";
}

std::uint64_t shown_group::lag() const {
  std::uint64_t most = 0;
  for (const replica_info& peer : info->replicas)
    most = std::max(most, peer.lag);
  return most;
}

std::vector<shown_group> groups_of(const observe::jetstream_snapshot& all) {
  std::vector<shown_group> out;
  if (all.replication && all.meta && all.meta->member)
    out.push_back(
        {all.replication->system_account, {}, "_meta_", &all.meta->group, all.meta->member.get()});
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_snapshot& stream : account.streams)
      if (const auto& info = stream.info.cluster; stream.member && info)
        out.push_back(
            {account.name, stream.info.config.name, info->raft_group, &*info, stream.member.get()});
  return out;
}

void write_raft_summary(json_writer& w, const observe::jetstream_snapshot& all) {
  if (!all.is_clustered() || !all.replication) return;
  const observe::replication_counters& counters = all.replication->counters;
  w.key("raft");
  w.begin_object();
  w.member("elections_won", counters.elections_won);
  w.member("quorum_losses", counters.quorum_losses);
  w.member("repairs", counters.repairs);
  w.member("repaired_messages", counters.repaired_messages);
  w.member("scrubbed_bytes", counters.scrubbed_bytes);
  w.key("groups");
  w.begin_array();
  for (const shown_group& group : groups_of(all)) {
    w.begin_object();
    w.member("name", group.name);
    w.member("account", group.account);
    w.member_if("stream", group.stream);
    w.member("role", group.role());
    w.member_if("leader", group.info->leader);
    w.member("term", group.member->term);
    w.member("leaders_seen", group.member->leaders_seen);
    if (group.member->is_leader()) w.member("lag", group.lag());
    w.member_if("catching_up", group.member->is_receiving);
    w.member_if("in_doubt", group.member->is_in_doubt);
    w.end_object();
  }
  w.end_array();
  w.end_object();
}

} // namespace troupe::http
