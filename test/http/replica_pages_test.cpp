#include "actors/observe/replication_snapshot.hpp"
#include "http/endpoints/raft_metrics.hpp"
#include "http/endpoints/stream_supervision.hpp"
#include "http/status/problem_rules.hpp"
#include "http/status/replica_rules.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

using namespace troupe;
using namespace troupe::http;
using namespace std::chrono_literals;

namespace {

/// A healthy follower of one stream, under virtual time.
struct following_node {
  std::shared_ptr<observe::jetstream_snapshot> all =
      std::make_shared<observe::jetstream_snapshot>();
  observe::meta_snapshot& meta = all->meta.emplace();
  observe::stream_status& status = all->accounts.emplace_back().statuses.emplace_back();
  observe::stream_snapshot& stream = all->accounts[0].streams.emplace_back();
  survey evidence;
  problem_history history;

  following_node() {
    meta.has_domain = meta.is_voter = meta.is_current = meta.has_applied_catalog = true;
    meta.leader_id = "x";
    all->accounts[0].name = "A";
    status.name = stream.info.config.name = "S";
    stream.info.cluster.emplace().raft_group = "S-R3F-x";
    stream.info.cluster->leader = "b";
    evidence.at = fixed_now();
    evidence.jetstream = all;
  }

  std::string problems_after(std::chrono::seconds pause) {
    evidence.at += pause;
    std::string kinds;
    for (const problem& p : history.update(find_problems(evidence), true, evidence.at))
      kinds.append(kinds.empty() ? "" : " ").append(info_of(p.kind).name);
    return kinds;
  }

  std::string fault(const health_request& request = {}) const {
    observe::health_snapshot health;
    add_stream_health(health, request, observe::jetstream_snapshot_ptr{all});
    CHECK((health.status_code == 503) == !health.error.empty());
    return health.error;
  }
};

} // namespace

TEST_CASE("replica pages: each state of the meta group has its text in healthz", "[http]") {
  following_node node;
  CHECK(node.fault().empty());
  node.meta.has_applied_catalog = false;
  CHECK(node.fault() == "JetStream is still recovering meta layer");
  node.meta.is_voter = false;
  CHECK(node.fault() == "JetStream is not current with the meta leader");
  std::swap(node.meta.is_voter, node.meta.is_current);
  CHECK(node.fault() == "JetStream is not current with the meta leader");
  node.meta.leader_id.clear();
  CHECK(node.fault() == "JetStream has not established contact with a meta leader");
  node.meta.failure = "a bad file";
  CHECK(node.fault() == "JetStream meta layer is not running: a bad file");
  CHECK(node.problems_after(0s) == "meta_failed");
  node.meta.is_below_floor = true;
  CHECK(node.problems_after(0s) == "level_too_low");
  node.meta.is_single = true;
  CHECK(node.fault().empty());
}

TEST_CASE("replica pages: a catch-up is unhealthy at once and a problem after a while", "[http]") {
  following_node node;
  node.status.replica_trouble = "stream catching up";
  CHECK(node.fault() == "JetStream stream 'A > S' is not current: stream catching up");
  health_request meta_only;
  meta_only.js_meta_only = true;
  CHECK(node.fault(meta_only).empty());
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(29s).empty());
  CHECK(node.problems_after(1s) == "replica_behind");
}

TEST_CASE("replica pages: a catch-up counts from the first message or entry", "[http]") {
  following_node node;
  CHECK(measure_catch_up(*node.all).streams == 0);
  node.status.replica_trouble = observe::catch_up_trouble;
  CHECK(measure_catch_up(*node.all).streams == 1);
  const auto member = std::make_shared<observe::group_snapshot>();
  member->transfer = {1026, 1100};
  node.stream.member = member;
  node.stream.info.state.first_seq = 1001;
  CHECK(measure_catch_up(*node.all).copied == 25);
  CHECK(measure_catch_up(*node.all).total == 100);
  CHECK(find_problems(node.evidence).at(0).reason.contains("25% copied"));
  member->transfer = {};
  member->first_index = 11;
  member->applied = 13;
  member->leader_committed = 20;
  CHECK(measure_catch_up(*node.all).percent() == 30);
}

TEST_CASE("replica pages: a replica in transit counts only by name, or if it fails", "[http]") {
  following_node node;
  node.status.replica_trouble = "stream catching up";
  node.status.is_in_transit = true;
  CHECK(node.fault().empty());
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(1h).empty());
  health_request named;
  named.account = "A";
  named.stream = "S";
  CHECK(node.fault(named) == "JetStream stream 'A > S' is not current: stream catching up");
  node.status.write_error = "no space";
  CHECK(node.fault() == "JetStream stream 'A > S' write error: no space");
}

TEST_CASE("replica pages: an origin may be away for a moment", "[http]") {
  following_node node;
  node.stream.info.cluster->leader_since.emplace();
  node.stream.info.mirror.emplace().error.emplace();
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(2s) == "source_failed");
}

TEST_CASE("replica pages: an election is no problem unless it lasts", "[http]") {
  following_node node;
  node.status.replica_trouble = "group has no leader";
  node.stream.info.cluster->leader = node.meta.leader_id = "";
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(2s).empty());
  CHECK(node.problems_after(1s) == "no_meta_leader no_stream_leader");
}

TEST_CASE("replica pages: only the leader judges consumers", "[http]") {
  following_node node;
  node.stream.consumers.emplace_back().num_ack_pending = 1;
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(1h).empty());
  node.stream.info.cluster->leader_since.emplace();
  CHECK(node.problems_after(0s).empty());
  CHECK(node.problems_after(1h) == "consumer_stalled");
}

TEST_CASE("replica pages: a leader reports missing replicas unless a change is under way",
          "[http]") {
  following_node node;
  cluster_info& group = *node.stream.info.cluster;
  group.is_in_catalog = true;
  group.replicas.resize(1);
  node.stream.info.config.num_replicas = 3;
  const auto lasting = [&node] {
    node.problems_after(0s);
    return node.problems_after(3s);
  };
  CHECK(lasting().empty());
  group.leader_since.emplace();
  CHECK(lasting() == "too_few_replicas");
  CHECK(find_problems(node.evidence).at(0).title == R"(Stream "S" has 2 of its 3 replicas)");
  group.desired.emplace();
  CHECK(lasting().empty());
  group.desired.reset();
  group.replicas.resize(2);
  CHECK(lasting().empty());
}

TEST_CASE("replica pages: damage is a problem at once, and its repair leaves one", "[http]") {
  following_node node;
  node.status.replica_trouble = observe::hole_trouble;
  CHECK(node.fault().ends_with("'A > S' is not current: replica is damaged and being repaired"));
  CHECK(node.problems_after(0s) == "replica_damaged");
  CHECK(node.problems_after(1h) == "replica_damaged");
  node.status.replica_trouble.clear();
  const auto replication = std::make_shared<observe::replication_snapshot>();
  replication->repairs.push_back({"A", "S", 7, {}});
  replication->counters.repaired_messages = 7;
  node.all->replication = replication;
  CHECK(node.fault().empty());
  CHECK(node.problems_after(1s) == "replica_repaired");
  CHECK(find_problems(node.evidence).at(0).stream == "S");
  metrics_writer w;
  write_raft_metrics(w, *node.all);
  CHECK(w.finish().find("troupe_raft_repaired_messages_total 7\n") != std::string::npos);
}
