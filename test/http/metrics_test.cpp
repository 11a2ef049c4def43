// /metrics over several scrapes: no counter falls, and a part that does not answer costs only its
// families.
#include <string>

#include "http/pages.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

namespace troupe::http {
namespace {

struct scraped_node : fake_source {
  observe::leaf_snapshot some_leafs;
  observe::gateway_snapshot some_gateways;
  std::string silent; // the part that does not answer
  int timeouts = 0;
  pages from{*this, fixed_now};

  template <class T>
  result<T> answer(const char* part, T value) {
    if (silent != part) return value;
    ++timeouts;
    return troupe::error{errc::unavailable, "no answer"};
  }
  result<observe::node_snapshot> node(const accounts_request& r) override {
    return answer(r.what == accounts_request::depth::figures ? "accounts" : "names", a_node);
  }
  result<observe::connections_snapshot> connections(const connections_request&) override {
    return answer("connections", some_connections);
  }
  result<observe::cluster_snapshot> cluster(routed_interest) override {
    return answer("cluster", a_cluster);
  }
  result<observe::leaf_snapshot> leafs(routed_interest) override {
    return answer("leafs", some_leafs);
  }
  result<observe::gateway_snapshot> gateways(routed_interest) override {
    return answer("gateways", some_gateways);
  }
  result<observe::actor_snapshot> actors(bool) override { return answer("actors", a_root); }
  result<observe::jetstream_snapshot_ptr> jetstream(const observe::jetstream_query&) override {
    return answer("streams", observe::jetstream_snapshot_ptr{});
  }

  /// Returns the value of the first series that begins so, or -1.
  int scrape(const std::string& series) {
    const auto page = from.metrics(metrics_format::open_metrics);
    REQUIRE(page);
    const size_t at = page->find("\ntroupe_" + series);
    if (at == std::string::npos) return -1;
    return std::stoi(page->substr(page->rfind(' ', page->find('\n', at + 1))));
  }
};

TEST_CASE("metrics: a scrape waits once for a part that does not answer", "[http]") {
  for (const char* part : {"connections", "actors", "cluster", "leafs", "gateways", "streams"}) {
    CAPTURE(part);
    scraped_node node;
    node.silent = part;
    CHECK(node.scrape("problems{kind=\"unresponsive\"") == 1);
    CHECK(node.scrape("received_messages_total") == 3);
    CHECK(node.scrape("matches_total") == -1);
    CHECK(node.scrape("healthy") == -1);
    CHECK(node.timeouts == 1);
  }
  scraped_node node;
  node.silent = "accounts"; // after the survey
  CHECK(node.scrape("accounts ") == -1);
  CHECK(node.timeouts == 1);
}

TEST_CASE("metrics: a failed survey expires, also if no periodic one follows", "[http]") {
  using namespace std::chrono_literals;
  scraped_node node;
  status_board& board = node.from.board();
  const observe::wall_time began = fixed_now();
  node.silent = "connections";
  const auto failed = board.for_viewer(began);
  REQUIRE_FALSE(failed->evidence.failure.empty());
  node.silent.clear();
  CHECK(board.for_viewer(began + 11s) == failed);
  CHECK(board.for_viewer(began + 21s)->evidence.failure.empty());
}

TEST_CASE("metrics: the traffic of a peer outlives its connections", "[http]") {
  scraped_node node;
  const auto expect = [&](const std::map<uint64_t, int>& connections, int total) {
    node.a_cluster = {.name = "west", .port = 1, .routes = {}, .missing = {}};
    node.some_leafs = {};
    node.some_gateways = {};
    for (const auto& [id, messages] : connections) {
      auto& leaf = node.some_leafs.links.emplace_back();
      auto& gateway = node.some_gateways.inbound.emplace_back();
      leaf.remote_name = gateway.cluster = "far";
      leaf.rid = gateway.connection.cid = id;
      leaf.in_msgs = leaf.dropped_msgs = static_cast<uint64_t>(messages);
      gateway.connection.in_msgs = messages;
      node.a_cluster.routes.push_back(leaf);
    }
    CHECK(node.scrape("route_received_messages_total") == total);
    CHECK(node.scrape("route_dropped_messages_total") == total);
    for (const std::string kind : {"route", "leafnode", "gateway"})
      CHECK(node.scrape("link_received_messages_total{kind=\"" + kind) == total);
  };
  expect({{1, 100}, {2, 10}}, 110);
  expect({{2, 11}}, 111);
  expect({}, -1);
  expect({{2, 11}, {3, 5}}, 116);
}

TEST_CASE("metrics: matches and restarts outlive their accounts and actors", "[http]") {
  scraped_node node;
  node.a_node.accounts[0].stats.num_matches = 5;
  node.a_node.accounts[1].stats.num_matches = 7;
  CHECK(node.scrape("matches_total") == 12);
  node.a_node.accounts.pop_back();
  ++node.a_node.accounts[0].stats.num_matches;
  CHECK(node.scrape("matches_total") == 13);

  const std::string restarts = "actor_restarts_total{kind=\"stream\"";
  CHECK(node.scrape(restarts) == 0);
  auto& actors = node.a_root.children;
  actors = {{"route", "far", "running", 0, 4, "", {}, {}},
            {"stream", "A", "running", 0, 1, "", {}, {}},
            {"stream", "B", "running", 0, 2, "", {}, {}}};
  actors[0].link.emplace();
  CHECK(node.scrape("actor_restarts_total{kind=\"route\"") == 0);
  actors.pop_back();
  actors[1].restarts = 0; // deleted and created again
  CHECK(node.scrape(restarts) == 3);
  actors[1].restarts = 1;
  CHECK(node.scrape(restarts) == 4);
}

TEST_CASE("rising_sums: absent series are forgotten, present ones stay exact", "[http]") {
  rising_sums sums;
  sums.add("gone", "owner", {1});
  const uint64_t rounds = 2 * rising_sums::max_absent;
  for (uint64_t i = 1; i <= rounds; ++i) {
    sums.add("peer", "steady", {i});
    sums.add("peer", std::to_string(i), {1});
    sums.end_round();
  }
  CHECK(sums.sum("peer")[0] == 2 * rounds);
  CHECK(sums.sum("gone")[0] == 0);
}

} // namespace
} // namespace troupe::http
