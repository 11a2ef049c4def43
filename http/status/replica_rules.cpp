#include "http/status/replica_rules.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <format>
#include <string>
#include <utility>

#include "actors/observe/replication_snapshot.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

/// Longer than an election after a leader has fallen silent.
constexpr std::chrono::seconds election_patience{3};
constexpr std::chrono::seconds catch_up_patience{30};

finding& add_cluster_finding(std::vector<finding>& found, problem_kind kind, std::string title,
                             std::string reason, std::chrono::seconds patience = {}) {
  finding& f = found.emplace_back();
  f.kind = kind;
  f.title = std::move(title);
  f.reason = std::move(reason);
  f.patience = patience;
  return f;
}

/// A group without a leader lists all its members.
std::string why_leaderless(const cluster_info& group) {
  std::string down;
  size_t count = 0;
  for (const replica_info& member : group.replicas)
    if (member.offline) down += (count++ == 0 ? "" : ", ") + go_quote(member.name);
  const size_t all = group.replicas.size();
  if (count == 0) return "its servers are up, and none has won an election";
  const bool has_majority = (all - count) * 2 > all;
  return std::format(
      "{} of its {} servers {} out of reach: {}{}", count, all, count == 1 ? "is" : "are", down,
      has_majority ? "; a server that may have lost data needs all others to elect" : "");
}

void check_meta_group(const survey& node, std::vector<finding>& found) {
  using enum problem_kind;
  const observe::meta_snapshot& meta = *node.jetstream->meta;
  if (!meta.conflict.empty())
    add_cluster_finding(found, cluster_conflict, "Two JetStream clusters have met",
                        "both have streams; the servers of the other one are " + meta.conflict);
  if (meta.is_below_floor) {
    add_cluster_finding(found, level_too_low, "This release cannot serve the JetStream cluster",
                        meta.failure);
  } else if (!meta.failure.empty()) {
    add_cluster_finding(found, meta_failed, "This server's member of the meta group has failed",
                        meta.failure);
  } else if (!meta.has_domain) {
    add_cluster_finding(found, cluster_waiting, "JetStream waits to form its cluster",
                        "it waits for " + (meta.awaited.empty() ? "another server" : meta.awaited),
                        election_patience);
  } else if (meta.stands_aside) {
    add_cluster_finding(
        found, replica_behind, "This server's replicas are out of service",
        "its disk or a reactor does not answer, so other servers serve its clients");
  } else if (meta.leader_id.empty()) {
    add_cluster_finding(found, no_meta_leader, "The JetStream cluster has no meta leader",
                        why_leaderless(meta.group), election_patience);
  } else if (!meta.is_voter || !meta.is_current || !meta.has_applied_catalog) {
    add_cluster_finding(found, replica_behind, "This server's catalog of streams is not current",
                        meta.is_voter ? "it is catching up with " + go_quote(meta.group.leader)
                                      : "the server does not vote yet",
                        catch_up_patience);
  }
  for (const replica_info& peer : meta.group.replicas) {
    if (!peer.offline) continue;
    const bool is_sick = std::ranges::count(meta.sick_peers, peer.name) > 0;
    add_cluster_finding(
        found, jetstream_peer_down,
        "JetStream server " + go_quote(peer.name)
            + (is_sick ? " runs, but its disk does not answer" : " is out of reach"),
        "streams whose only replica is there are unavailable, and others have "
        "one replica fewer",
        !is_sick && node.has_left(peer.name) ? planned_absence : election_patience)
        .link = peer.name;
  }
}

void check_own_clock(const observe::meta_snapshot& meta, std::vector<finding>& found) {
  if (meta.is_clock_unverified)
    add_cluster_finding(found, problem_kind::clock_skew,
                        "No majority has confirmed this server's clock",
                        "the other servers are out of reach or have other times; no message "
                        "expires here, and no schedule fires",
                        election_patience);
  else if (meta.clock_error.count() != 0)
    add_cluster_finding(found, problem_kind::clock_skew, "This server's clock is wrong",
                        std::format("it is {} {} the cluster's time, which JetStream goes by",
                                    observe::format_span(std::chrono::abs(meta.clock_error)),
                                    meta.clock_error.count() > 0 ? "ahead of" : "behind"));
}

/// Returns nullptr unless the replica runs, and has reported its group.
const observe::stream_snapshot* find_replica(const observe::jetstream_account_snapshot& account,
                                             const std::string& name) {
  const auto name_of = [](const observe::stream_snapshot& one) -> const std::string& {
    return one.info.config.name;
  };
  const auto at = std::ranges::lower_bound(account.streams, name, {}, name_of);
  return at != account.streams.end() && name_of(*at) == name && at->info.cluster ? &*at : nullptr;
}

/// Counts the messages of a transfer, or else the entries of the log. Both count from the first
/// that the replica has, since it skips what the leader has removed.
catch_up_progress progress_of_replica(const observe::stream_snapshot& stream) {
  const auto between = [](uint64_t from, uint64_t next, uint64_t last) -> catch_up_progress {
    const uint64_t first = std::clamp<uint64_t>(from, 1, last);
    return {1, std::clamp(next, first, last + 1) - first, last + 1 - first};
  };
  const observe::group_snapshot* const member = stream.member.get();
  if (member != nullptr && member->transfer.last > 0)
    return between(stream.info.state.first_seq, member->transfer.next, member->transfer.last);
  if (member != nullptr && !member->is_receiving && member->leader_committed > member->applied)
    return between(member->first_index, member->applied + 1, member->leader_committed);
  return {.streams = 1};
}

std::string progress_text(const catch_up_progress& p) {
  return p.total == 0 ? "" : std::format(", {}% copied", p.percent());
}

void check_replica(const observe::jetstream_account_snapshot& account,
                   const observe::stream_status& s, bool is_unfit, std::vector<finding>& found) {
  const auto add = [&](problem_kind kind, const char* title, std::string reason,
                       std::chrono::seconds patience) {
    finding& f = add_cluster_finding(found, kind, "Stream " + go_quote(s.name) + title,
                                     std::move(reason), patience);
    f.account = account.name;
    f.stream = s.name;
  };
  if (s.replica_trouble.empty()) return;
  const bool has_hole = s.replica_trouble == observe::hole_trouble;
  if (has_hole)
    add(problem_kind::replica_damaged, " is damaged on this server",
        "its files have lost messages, which it fetches from the other replicas", {});
  const observe::stream_snapshot* const stream = find_replica(account, s.name);
  if (stream == nullptr) return;
  const cluster_info& group = *stream->info.cluster;
  // An unfit server hears no leader. Another member reports whether there is none.
  if (is_unfit && std::ranges::count(group.replicas, false, &replica_info::offline) > 1) return;
  if (group.leader.empty())
    add(problem_kind::no_stream_leader, " has no leader", why_leaderless(group), election_patience);
  else if (!has_hole && !s.is_in_transit)
    add(problem_kind::replica_behind, " is not current on this server",
        s.replica_trouble + progress_text(progress_of_replica(*stream)) + "; its leader is "
            + go_quote(group.leader),
        catch_up_patience);
}

/// Only the leader reports it. A change under way has a status of its own.
void check_replica_count(const std::string& account, const observe::stream_snapshot& stream,
                         std::vector<finding>& found) {
  const stream_info& info = stream.info;
  if (!info.cluster || !info.cluster->is_in_catalog || info.cluster->desired
      || stream.is_follower())
    return;
  const std::int64_t copies = std::ssize(info.cluster->replicas) + 1;
  if (copies >= info.config.num_replicas) return;
  finding& f =
      add_cluster_finding(found, problem_kind::too_few_replicas,
                          std::format("Stream {} has {} of its {} replicas",
                                      go_quote(info.config.name), copies, info.config.num_replicas),
                          "no other server that is up can take one", election_patience);
  f.account = account;
  f.stream = info.config.name;
}

void add_repair(const observe::stream_incident& repair, std::vector<finding>& found) {
  finding& f = add_cluster_finding(
      found, problem_kind::replica_repaired,
      "Stream " + go_quote(repair.stream) + " was repaired on this server",
      std::format("its files were damaged; {} message{} came from the other replicas",
                  repair.messages, repair.messages == 1 ? "" : "s"));
  f.account = repair.account;
  f.stream = repair.stream;
}

void add_drop(const observe::stream_incident& drop, std::vector<finding>& found) {
  finding& f = add_cluster_finding(found, problem_kind::handover_failed,
                                   "Stream " + go_quote(drop.stream) + " has dropped "
                                       + observe::format_count(drop.messages, "message"),
                                   "publishes, acks or pull requests came during a change of its "
                                   "leader, and no leader took them");
  f.account = drop.account;
  f.stream = drop.stream;
}

void add_overlap(const observe::stream_overlap& pair, std::vector<finding>& found) {
  finding& f =
      add_cluster_finding(found, problem_kind::subjects_overlap,
                          std::format("Streams {} and {} have subjects that overlap",
                                      go_quote(pair.stream), go_quote(pair.other_stream)),
                          std::format("both store and confirm the messages that match {} and {}",
                                      go_quote(pair.subject), go_quote(pair.other_subject)));
  f.account = pair.account;
  f.stream = pair.stream;
}

} // namespace

catch_up_progress measure_catch_up(const observe::jetstream_snapshot& all) {
  catch_up_progress sum;
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_status& status : account.statuses) {
      if (status.replica_trouble.empty()) continue;
      const observe::stream_snapshot* const stream = find_replica(account, status.name);
      if (stream == nullptr) continue;
      const catch_up_progress one = progress_of_replica(*stream);
      if (one.total == 0 && status.replica_trouble != observe::catch_up_trouble) continue;
      sum = {sum.streams + 1, sum.copied + one.copied, sum.total + one.total};
    }
  return sum;
}

void find_replica_problems(const survey& node, std::vector<finding>& found) {
  if (node.is_removed)
    add_cluster_finding(found, problem_kind::server_removed, "JetStream is disabled on this server",
                        "the server was removed from its JetStream cluster");
  if (!node.jetstream || !node.jetstream->is_clustered()) return;
  check_meta_group(node, found);
  check_own_clock(*node.jetstream->meta, found);
  for (const observe::jetstream_account_snapshot& account : node.jetstream->accounts) {
    for (const observe::stream_status& stream : account.statuses)
      check_replica(account, stream, node.jetstream->meta->stands_aside, found);
    for (const observe::stream_snapshot& stream : account.streams)
      check_replica_count(account.name, stream, found);
  }
  if (!node.jetstream->replication) return;
  for (const observe::stream_incident& repair : node.jetstream->replication->repairs)
    add_repair(repair, found);
  for (const observe::stream_incident& drop : node.jetstream->replication->drops)
    add_drop(drop, found);
  for (const observe::stream_overlap& pair : node.jetstream->replication->overlaps)
    add_overlap(pair, found);
}

} // namespace troupe::http
