#include "actors/observe/units.hpp"
#include "http/status/problem_rules.hpp"
#include "http/status/status_text.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

using namespace troupe;
using namespace troupe::http;
using namespace std::chrono_literals;

namespace {

/// A node under virtual time.
struct surveyed_node : survey {
  problem_history history;
  std::vector<problem> problems;

  surveyed_node() { at = fixed_now(); }

  /// The kinds of its problems.
  std::string after(std::chrono::seconds pause) {
    at += pause;
    problems = history.update(find_problems(*this), failure.empty(), at);
    std::string kinds;
    for (const problem& p : problems)
      kinds.append(kinds.empty() ? "" : " ").append(info_of(p.kind).name);
    return kinds;
  }

  consumer_info& add_consumer() {
    const auto all = std::make_shared<observe::jetstream_snapshot>();
    jetstream = all;
    return all->accounts.emplace_back().streams.emplace_back().consumers.emplace_back();
  }
};

} // namespace

TEST_CASE("status: a source that is full, or whose origin is rewound, has advice of its own",
          "[http]") {
  surveyed_node node;
  const auto all = std::make_shared<observe::jetstream_snapshot>();
  node.jetstream = all;
  auto& source = all->accounts.emplace_back().streams.emplace_back().info.sources.emplace_back();
  source.error = make_api_error(api_errc::stream_store_failed, "maximum messages exceeded");
  source.is_blocked = true;
  node.after(0s);
  CHECK(node.after(2s) == "source_blocked");
  source = {};
  source.new_histories = 1;
  CHECK(node.after(1s) == "origin_rewound");
  CHECK(node.after(1h).empty());
}

TEST_CASE("status: a consumer stalls without acks, and lags in spite of them", "[http]") {
  surveyed_node node;
  consumer_info& c = node.add_consumer();
  CHECK(node.after(0s).empty());
  c.num_pending = 10'000;
  CHECK(node.after(1h).empty());
  CHECK(node.after(29s).empty());
  REQUIRE(node.after(1s) == "consumer_stalled");
  CHECK(node.problems[0].since == fixed_now() + 1h);
  c.delivered.stream_seq = 5;
  c.num_ack_pending = 5;
  CHECK(node.after(1s) == "consumer_stalled");
  c.num_ack_pending = 4;
  c.config.ack_wait = 10min;
  CHECK(node.after(1s).empty());
  CHECK(node.history.resolved().at(0).since == fixed_now() + 1h);
  CHECK(node.after(9min) == "consumer_lagging");
  CHECK(node.after(1min) == "consumer_stalled consumer_lagging");
  c.paused = true;
  CHECK(node.after(1s).empty());
}

TEST_CASE("status: deliveries are progress only for the consumer of a source", "[http]") {
  surveyed_node node;
  consumer_info& c = node.add_consumer();
  const auto after_delivery = [&](uint64_t step) {
    c.delivered.stream_seq += step;
    ++c.delivered.consumer_seq;
    ++c.num_ack_pending;
    return node.after(1min);
  };
  c.config.ack = ack_policy::flow_control;
  CHECK(after_delivery(1).empty());
  CHECK(after_delivery(1).empty());
  CHECK(node.after(30s) == "consumer_stalled");
  c.config.ack = ack_policy::explicit_acks;
  c.config.filter_subject = "rare";
  c.config.backoff = {1s, 2min};
  CHECK(after_delivery(100).empty());
  CHECK(after_delivery(100).empty());
  CHECK(after_delivery(100) == "consumer_stalled");
  c.ack_floor.last_active = api_time::at(1);
  CHECK(node.after(1s).empty());
  c.num_pending = 1;
  CHECK(node.after(30s) == "consumer_stalled");
}

TEST_CASE("status: losses of a link count by episode, also across its absence", "[http]") {
  surveyed_node node;
  link_state link;
  link.connections = 1;
  link.losses = 2;
  node.links = {link};
  CHECK(node.after(0s) == "link_lost");
  node.links[0].losses = link.losses = 3;
  REQUIRE(node.after(4min) == "link_lost");
  CHECK(node.problems[0].count == 3);
  CHECK(node.problems[0].since == fixed_now());
  CHECK(node.after(301s).empty());
  node.links.clear();
  CHECK(node.after(10s) == "link_closed");
  CHECK(node.after(5min).empty());
  ++link.losses;
  node.links = {link};
  REQUIRE(node.after(10s) == "link_lost");
  CHECK(node.problems[0].count == 1);
}

TEST_CASE("status: a server that has left by lame duck mode is missed after five minutes",
          "[http]") {
  surveyed_node node;
  link_state link;
  link.kind = "route";
  link.peer = "b";
  link.connections = 4;
  node.links = {link};
  CHECK(node.after(0s).empty());
  node.leavers = {"b"};
  SECTION("if this server dials it") {
    node.links[0].connections = 0;
    node.links[0].losses = node.links[0].planned_losses = 4;
    CHECK(node.after(1s).empty());
    CHECK(node.after(299s).empty());
    CHECK(node.after(1s) == "link_down");
  }
  SECTION("and never if it only dialed in") {
    node.links.clear();
    CHECK(node.after(1s).empty());
    CHECK(node.after(1h).empty());
  }
}

TEST_CASE("status: an ordered consumer without a reader is no problem", "[http]") {
  surveyed_node node;
  consumer_info& c = node.add_consumer();
  c.num_pending = 10'000;
  c.config.ack = ack_policy::none;
  c.config.inactive_threshold = 5min;
  node.after(0s);
  CHECK(node.after(4min).empty());
  SECTION("unless it is durable") { c.config.durable_name = "kept"; }
  SECTION("unless it stays for long") { c.config.inactive_threshold = 6min; }
  node.after(0s);
  CHECK(node.after(1min) == "consumer_stalled consumer_lagging");
}

TEST_CASE("status: a survey that fails ends no problem and closes no link", "[http]") {
  surveyed_node node;
  node.links.emplace_back().connections = 1;
  node.lagging.emplace_back();
  CHECK(node.after(0s).empty());
  CHECK(node.after(2s) == "client_lagging");
  node.links.clear();
  node.lagging.clear();
  node.failure = "no answer";
  CHECK(node.after(10s) == "unresponsive client_lagging");
}

TEST_CASE("status: a lagging client's problem names the publishers that it holds", "[http]") {
  surveyed_node node;
  observe::connection_snapshot& reader = node.lagging.emplace_back();
  reader.held_cids = {4, 5, 6, 7, 8, 9, 10};
  reader.held_consumers = 1;
  reader.held_elsewhere = 3;
  node.held_names = {{4, "a\nb"}, {5, ""}};
  node.after(0s);
  REQUIRE(node.after(2s) == "client_lagging");
  CHECK(node.problems[0].reason.ends_with(
      R"(holds: "a\nb" (cid 4), cid 5, cid 6, cid 7, cid 8, 2 more, 1 in this server's JetStream, )"
      "3 on other servers"));
}

TEST_CASE("status: events end after five minutes and are forgotten after a day", "[http]") {
  surveyed_node node;
  node.actors.restarts = 1;
  node.process.incidents.add({}, node.at);
  CHECK(node.after(0s) == "login_failed actor_restarted");
  CHECK(node.after(301s).empty());
  CHECK(node.history.resolved().size() == 2);
  for (int i = 0; i < 100; ++i) {
    node.process.incidents.add({}, node.at);
    node.after(0s);
    node.after(301s);
  }
  CHECK(node.history.resolved().size() == 11);
  CHECK(node.history.resolved().front().count == 1);
  CHECK(node.after(24h).empty());
  CHECK(node.history.resolved().empty());
}

TEST_CASE("status: a certificate is announced two weeks before it expires", "[http]") {
  surveyed_node node;
  node.process.certificates = {
      {"client", "a.pem", std::chrono::floor<std::chrono::seconds>(node.at + 15 * 24h)}};
  CHECK(node.after(23h).empty());
  CHECK(node.after(1h) == "certificate_expiring");
  CHECK(node.after(14 * 24h + 1s) == "certificate_expired");
}

TEST_CASE("status: an operator is announced two weeks before it expires", "[http]") {
  surveyed_node node;
  node.process.operators.resize(2); // the second never expires
  node.process.operators[0].data.expires = std::chrono::system_clock::to_time_t(node.at + 15 * 24h);
  CHECK(node.after(23h).empty());
  CHECK(node.after(1h) == "operator_expiring");
  CHECK(node.after(14 * 24h) == "operator_expired");
}

TEST_CASE("status: a screen is clipped between characters", "[http]") {
  CHECK(clip_to_screen("a\xc3\xa4z\n\nb\nc\n", 2, 3) == "a\xc3\xa4\n\nb\n");
}

TEST_CASE("status: a disk is slow while long syncs take half of the time", "[http]") {
  surveyed_node node;
  const auto all = std::make_shared<observe::jetstream_snapshot>();
  node.jetstream = all;
  storage::sync_figures& syncs = node.process.syncs;
  const auto after_patience = [&](uint64_t count, std::chrono::seconds busy) {
    syncs.recent = {count, busy};
    syncs.recent_busy = busy;
    node.after(1s);
    return node.after(30s);
  };
  CHECK(after_patience(9000, 9s).empty());
  CHECK(after_patience(4, 4s).empty());
  REQUIRE(after_patience(1500, 6s) == "disk_slow");
  CHECK(
      node.problems[0].reason.starts_with("a sync takes 4ms, and the disk syncs 60% of the time"));
  all->options.sync_interval = 1s;
  CHECK(node.after(1s).empty());
}

TEST_CASE("status: dropped acks are counted for each consumer", "[http]") {
  surveyed_node node;
  observe::incident event;
  event.kind = observe::incident_kind::acks_dropped;
  event.stream = "S";
  event.count = 3;
  for (const char* consumer : {"a", "b", "a"}) {
    event.consumer = consumer;
    node.process.incidents.add(event, node.at);
  }
  REQUIRE(node.after(0s) == "acks_dropped acks_dropped");
  const problem& first = node.problems[0];
  CHECK(first.stream + first.consumer + first.user == "Sa");
  CHECK(first.count == 6);
  CHECK(node.after(301s).empty());
}

TEST_CASE("status: the text counts in the singular, and has errors of links that are down",
          "[http]") {
  const auto report = report_status(R"({"problems": [], "connections": 1,
    "jetstream": {"streams": 1, "consumers": 2, "sync_interval": "2m0s", "sync_time": "1.2ms"},
    "links": [{"state": "up", "last_error": "old"}, {"state": "down", "last_error": "new"}]})");
  REQUIRE(report);
  for (const char* part :
       {"1 connection, 0 sub", "1 stream, 2 consumers", "every 2m0s; a sync takes 1.2ms", "new"})
    CHECK(report->text.find(part) != std::string::npos);
  CHECK(report->text.find("old") == std::string::npos);
}

TEST_CASE("status: the longest turn has its actor's kind, and its name if that differs", "[http]") {
  const auto screen = [](const std::string& actor) {
    const std::string page = R"({"problems": [], "busy": {}, "longest_turn_actor": )" + actor + "}";
    const top_sample sample{page, R"({"connections": []})", 0, 5};
    const auto report = report_top(sample, sample);
    REQUIRE(report);
    return report->text;
  };
  CHECK_THAT(screen(R"({"kind": "stream", "name": "ORDERS"})"),
             ContainsSubstring(", by stream ORDERS\n"));
  CHECK_THAT(screen(R"({"kind": "raft port", "name": "raft port"})"),
             ContainsSubstring(", by raft port\n"));
}

TEST_CASE("status: tables have whole ML-DSA IDs, and cut other long names", "[http]") {
  const auto key_of = [](nkey_role role) {
    return encode_post_quantum_key("ML-DSA-87", role, std::string(2592, 'k'));
  };
  const std::string server = nkey_id(key_of(nkey_role::server)), user = key_of(nkey_role::user);
  REQUIRE(server.size() == 111);
  top_sample sample;
  sample.statusz = R"({"problems": [], "peers": [{"status": "down", "server_name": ")" + server
                   + R"("}, {"status": "down", "server_name": ")" + std::string(80, 'x') + "\"}]}";
  sample.connz = R"({"connections": [{"name": "app", "authorized_user": ")" + user + "\"}]}";
  const auto status = report_status(sample.statusz), top = report_top(sample, sample);
  REQUIRE((status && top));
  for (const std::string& cell : {server, std::string(56, 'x') + std::string(55, ' ')})
    CHECK(status->text.find('\n' + cell + "  down\n") != std::string::npos);
  CHECK(top->text.find(nkey_id(user) + "  app\n") != std::string::npos);
}

TEST_CASE("status: a span has three digits", "[http]") {
  CHECK(observe::format_span(108'445'524ns) == "108ms");
  CHECK(observe::format_span(1'235'000ns) == "1.24ms");
  CHECK(observe::format_span(999'600ns) == "1ms");
  CHECK(observe::format_span(7ns) == "7ns");
  CHECK(observe::format_span(1h + 1s) == "1h0m1s");
}
