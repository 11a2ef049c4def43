#include "http/status/group_reports.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "actors/observe/replication_snapshot.hpp"
#include "http/endpoints/leaderz.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {
namespace {

using hosted_key = std::pair<std::string, std::string>; // account and stream; empty: the meta group

void write_led_stream(json_writer& w, const std::string& name, const cluster_info& group) {
  w.begin_object();
  w.member("name", name);
  w.key("cluster");
  write_json(w, group);
  w.end_object();
}

/// Reads a `cluster` or `meta_cluster` block. Only the leader's own block says who is current.
std::optional<led_group> read_led_group(json_value block, const std::string& sender) {
  if (block["leader"].text() != sender) return std::nullopt;
  led_group out;
  out.voters.push_back(sender);
  out.current.push_back(sender);
  for (const json_value& replica : block["replicas"].items()) {
    const std::string name(replica["name"].text());
    const bool is_learner = replica["pending"].flag();
    (is_learner ? out.learners : out.voters).push_back(name);
    if (!is_learner && replica["current"].flag() && !replica["offline"].flag())
      out.current.push_back(name);
  }
  // Only the meta group states its size, and its learners may be observers, which stay for good.
  // The size differs while a learner leads.
  const json_value size = block["cluster_size"];
  out.is_changing = size.exists() ? size.number() != out.voters.size()
                                  : block["desired"].exists() || !out.learners.empty();
  return out;
}

/// The leaders' reports on the groups of which one server is a member.
class leader_claims {
public:
  leader_claims(std::string self, std::string meta_leader_id)
      : self_(std::move(self)), meta_leader_id_(std::move(meta_leader_id)) {}

  void read(const std::string& sender, json_value page) {
    // A request by name may also reach a server of that name in another domain.
    const json_value meta = page["meta_cluster"];
    if (meta_leader_id_.empty() || meta["peer"].text() == meta_leader_id_)
      add(hosted_key(), read_led_group(meta, sender));
    for (const json_value& account : page["account_details"].items())
      for (const json_value& stream : account["stream_detail"].items())
        if (stream["cluster"]["leader_since"].exists() && !stream["name"].text().empty())
          add(hosted_key(std::string(account["id"].text()), std::string(stream["name"].text())),
              read_led_group(stream["cluster"], sender));
  }

  std::optional<led_group> find(const hosted_key& key) const {
    const auto at = claims_.find(key);
    if (at == claims_.end()) return std::nullopt;
    return at->second;
  }

private:
  void add(hosted_key key, std::optional<led_group> group) {
    if (!group || !group->has_member(self_)) return;
    const auto [at, is_first] = claims_.try_emplace(std::move(key), std::move(group));
    if (!is_first) at->second.reset(); // one of the two leaders is deposed and does not know yet
  }

  std::string self_, meta_leader_id_;
  std::map<hosted_key, std::optional<led_group>> claims_;
};

/// An observer beyond a leaf connection never votes, so no quorum depends on it.
bool may_vote_in_meta_group(const observe::jetstream_snapshot& all) {
  if (!all.is_clustered() || !all.meta->has_domain) return false;
  const observe::meta_snapshot& meta = *all.meta;
  const bool is_observer = meta.is_voter && meta.member && !meta.member->is_voter;
  return !is_observer;
}

void add_hosted_streams(stop_evidence& out, const observe::jetstream_snapshot& all,
                        const leader_claims& claims) {
  struct stream_facts {
    bool is_in_memory = false, has_peers = false, is_pair = false;
  };
  std::map<hosted_key, stream_facts> facts;
  if (all.replication)
    for (const observe::cluster_stream& stream : all.replication->streams)
      facts[hosted_key(stream.account, stream.name)] = {
          stream.is_in_memory, stream.servers.size() > 1, stream.servers.size() == 2};
  for (const observe::jetstream_account_snapshot& account : all.accounts) {
    for (const observe::stream_snapshot& stream : account.streams)
      facts[hosted_key(account.name, stream.info.config.name)].is_in_memory =
          stream.info.config.storage == storage_type::memory;
    for (const observe::stream_status& status : account.statuses) {
      const hosted_key key(account.name, status.name);
      const stream_facts known = facts[key];
      // An offline replica does not vote, and may have no leader that could ever report on it.
      if (!status.offline.empty() && !(status.is_replicated && known.is_in_memory)) continue;
      hosted_group& group = out.groups.emplace_back();
      group.account = account.name;
      group.stream = status.name;
      group.is_in_memory = known.is_in_memory;
      group.is_pair = known.is_pair;
      if (status.is_replicated) {
        group.report = claims.find(key);
        continue;
      }
      led_group alone;
      alone.voters.push_back(out.server);
      alone.is_changing = known.has_peers; // it is about to begin a group
      group.report = std::move(alone);
    }
  }
}

} // namespace

std::string_view trouble_of_server(bool is_lame_duck,
                                   std::span<const observe::lane_snapshot> lanes) {
  constexpr std::chrono::seconds max_write_age{1};
  if (is_lame_duck) return "in lame duck mode";
  for (const observe::lane_snapshot& lane : lanes)
    if (lane.name == "raft-log" && lane.oldest_age >= max_write_age)
      return "its disk does not answer";
  return {};
}

std::string write_led_groups(const observe::jetstream_snapshot& all, std::string_view trouble) {
  return compact_document([&](json_writer& w) {
    w.member_if("trouble", trouble);
    observe::write_meta_cluster(w, "meta_cluster", all);
    w.key("account_details");
    w.begin_array();
    for (const observe::jetstream_account_snapshot& account : all.accounts) {
      w.begin_object();
      w.member("id", account.name);
      w.key("stream_detail");
      w.begin_array();
      for (const observe::stream_snapshot& stream : account.streams)
        if (stream.info.cluster && stream.info.cluster->leader_since)
          write_led_stream(w, stream.info.config.name, *stream.info.cluster);
      w.end_array();
      w.end_object();
    }
    w.end_array();
  });
}

stop_evidence gather_stop_evidence(const std::string& self, const observe::jetstream_snapshot& all,
                                   const std::vector<server_answer>& answers,
                                   std::chrono::nanoseconds max_age) {
  constexpr std::size_t max_trouble_bytes = 100;
  stop_evidence out;
  out.server = self;
  out.is_single = !all.is_clustered();
  out.is_unfit = all.meta && all.meta->stands_aside;
  leader_claims claims(self, all.meta ? all.meta->leader_id : std::string());
  json_reader reader;
  claims.read(self, json_value::read(reader, write_led_groups(all, {})));
  for (const server_answer& answer : answers) {
    const bool is_fresh =
        answer.outcome == request_outcome::answered && answer.body && answer.age <= max_age;
    const json_value page =
        is_fresh ? json_value::read(reader, *answer.body)["data"] : json_value();
    if (!page.exists()) {
      out.ailing[answer.server] =
          answer.outcome == request_outcome::down ? "down or behind" : "no answer";
      continue;
    }
    if (const std::string_view trouble = page["trouble"].text(); !trouble.empty())
      out.ailing[answer.server] = std::string(trouble.substr(0, max_trouble_bytes));
    claims.read(answer.server, page);
  }
  if (may_vote_in_meta_group(all)) out.groups.emplace_back().report = claims.find(hosted_key());
  add_hosted_streams(out, all, claims);
  return out;
}

} // namespace troupe::http
