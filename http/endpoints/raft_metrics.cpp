#include "http/endpoints/raft_metrics.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "http/endpoints/raft_groups.hpp"
#include "http/endpoints/stream_metrics.hpp"

namespace troupe::http {
namespace {

void write_raft_counters(metrics_writer& w, const observe::replication_counters& counters) {
  const auto counter = [&](std::string_view name, const char* help, uint64_t value) {
    w.family(name, metric_type::counter, help, name.ends_with("_bytes") ? "bytes" : "");
    w.sample(value);
  };
  counter("troupe_raft_elections_won", "Times this server became the leader of a group.",
          counters.elections_won);
  counter("troupe_raft_quorum_losses", "Times a group stayed without a leader.",
          counters.quorum_losses);
  counter("troupe_raft_repairs", "Repairs of damaged replicas.", counters.repairs);
  counter("troupe_raft_repaired_messages", "Messages that repairs have fetched from peers.",
          counters.repaired_messages);
  counter("troupe_raft_scrubbed_bytes", "Bytes of replicas read to find damage.",
          counters.scrubbed_bytes);
}

void write_raft_peers(metrics_writer& w, const observe::meta_snapshot& meta,
                      const std::vector<shown_group>& groups) {
  struct figures {
    bool is_up = false;
    uint64_t lag = 0, behind = 0;
  };
  std::map<std::string_view, figures> peers;
  for (const replica_info& peer : meta.group.replicas)
    if (meta.member && peer.peer != meta.member->self) peers[peer.name].is_up = !peer.offline;
  for (const shown_group& group : groups) {
    if (!group.member->is_leader()) continue;
    for (const replica_info& peer : group.info->replicas) {
      figures& sum = peers[peer.name];
      sum.is_up = !peer.offline;
      sum.lag += peer.lag;
      if (!peer.current) ++sum.behind;
    }
  }
  const auto gauge = [&](const char* name, const char* help, auto figures::* member) {
    w.family(name, metric_type::gauge, help);
    for (const auto& [peer, sum] : peers)
      w.sample({{"peer", peer}}, static_cast<uint64_t>(sum.*member));
  };
  gauge("troupe_raft_peer_up", "1 if the other JetStream server is in reach.", &figures::is_up);
  gauge("troupe_raft_peer_lag_entries", "Entries that it lacks, in the groups led here.",
        &figures::lag);
  gauge("troupe_raft_peer_groups_behind", "Groups led here in which it is not current.",
        &figures::behind);
}

void write_stream_groups(metrics_writer& w, std::vector<shown_group> groups) {
  std::erase_if(groups, [](const shown_group& one) { return one.stream.empty(); });
  groups.resize(std::min<size_t>(groups.size(), metrics_assets_max));
  w.family("troupe_stream_leader", metric_type::gauge,
           "1 if this server leads the replicated stream.");
  for (const shown_group& one : groups)
    w.sample({{"account", one.account}, {"stream", one.stream}}, one.member->is_leader() ? 1 : 0);
  w.family("troupe_stream_replica_lag_entries", metric_type::gauge,
           "Entries that its slowest replica lacks.");
  for (const shown_group& one : groups)
    if (one.member->is_leader())
      w.sample({{"account", one.account}, {"stream", one.stream}}, one.lag());
}

} // namespace

void write_raft_metrics(metrics_writer& w, const observe::jetstream_snapshot& all) {
  if (!all.is_clustered() || !all.replication) return;
  std::vector<shown_group> groups = groups_of(all);
  w.family("troupe_raft_groups", metric_type::gauge, "Groups with a member on this server.");
  for (const std::string_view role : {"leader", "follower", "leaderless"})
    w.sample({{"role", role}}, std::ranges::count(groups, role, &shown_group::role));
  w.family("troupe_raft_meta_leader", metric_type::gauge, "1 if this server is the meta leader.");
  w.sample(all.meta->is_leader ? 1 : 0);
  write_raft_counters(w, all.replication->counters);
  write_raft_peers(w, *all.meta, groups);
  write_stream_groups(w, std::move(groups));
}

} // namespace troupe::http
