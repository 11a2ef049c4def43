// The cluster's part of the pages.
#include <string>

#include "http/router.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

using namespace troupe;
using namespace troupe::http;

namespace {

std::string body_of(fake_source& source, std::string_view target) {
  pages from(source, fixed_now);
  return router(from, "").handle(target).body;
}

bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

observe::route_snapshot a_route() {
  observe::route_snapshot route;
  route.rid = 7;
  route.remote_id = "N2ID";
  route.remote_name = "n2";
  route.dialed = true;
  route.ip = "10.0.0.2";
  route.port = 6222;
  route.start = fixed_now() - std::chrono::seconds{100};
  route.last_activity = fixed_now() - std::chrono::seconds{2};
  route.rtt = std::chrono::microseconds{120};
  route.pending_bytes = 5;
  route.in_msgs = 1;
  route.out_msgs = 2;
  route.in_bytes = 3;
  route.out_bytes = 4;
  route.compression = "off";
  route.subscriptions = 2;
  route.losses = 3;
  observe::sub_snapshot sub;
  sub.subject = "orders.*";
  sub.sid = "$G orders.*";
  sub.cid = 7;
  route.subs.push_back(sub);
  return route;
}

fake_source clustered() {
  fake_source source;
  source.a_cluster = {.name = "west", .port = 6222, .routes = {a_route()}, .missing = {}};
  auto options = std::make_shared<config::server_options>(*source.a_node.options);
  options->cluster.port = -1;
  options->cluster.routes = {"nats://user:secret@10.0.0.2:6222", "no route"};
  source.a_node.options = options;
  return source;
}

} // namespace

TEST_CASE("routez: a route with all its members, in order", "[http]") {
  fake_source source = clustered();
  CHECK(body_of(source, "/routez") == R"({
  "server_id": "NID",
  "server_name": "n1",
  "now": "2026-11-22T21:13:00.5Z",
  "num_routes": 1,
  "routes": [
    {
      "rid": 7,
      "remote_id": "N2ID",
      "remote_name": "n2",
      "did_solicit": true,
      "is_configured": false,
      "ip": "10.0.0.2",
      "port": 6222,
      "start": "2026-11-22T21:11:20.5Z",
      "last_activity": "2026-11-22T21:12:58.5Z",
      "rtt": "120µs",
      "uptime": "1m40s",
      "idle": "2s",
      "pending_size": 5,
      "in_msgs": 1,
      "out_msgs": 2,
      "in_bytes": 3,
      "out_bytes": 4,
      "subscriptions": 2,
      "compression": "off"
    }
  ]
})");
  CHECK(source.asked == routed_interest::count);
}

TEST_CASE("routez: subscriptions are listed when they are asked for", "[http]") {
  fake_source source = clustered();
  CHECK(contains(body_of(source, "/routez?subs=1"),
                 "\"subscriptions_list\": [\n        \"orders.*\"\n      ]"));
  CHECK(source.asked == routed_interest::list);
  const std::string detail = body_of(source, "/routez?subs=detail");
  CHECK(contains(
      detail, "\"subscriptions_list_detail\": [\n        {\n          \"subject\": \"orders.*\""));
  CHECK_FALSE(contains(detail, "subscriptions_list\""));
}

TEST_CASE("varz: the cluster block names routes without their logins", "[http]") {
  fake_source source = clustered();
  const std::string page = body_of(source, "/varz");
  CHECK(contains(page, R"(  "cluster": {
    "name": "west",
    "addr": "0.0.0.0",
    "cluster_port": 6222,
    "auth_timeout": 2,
    "urls": [
      "10.0.0.2:6222"
    ],
    "tls_timeout": 2,
    "pool_size": 3
  },
)"));
  CHECK(contains(page, "\"routes\": 1,\n  \"remotes\": 1,"));
  CHECK_FALSE(contains(page, "secret"));
}

TEST_CASE("metrics: one label for each other server, whatever its name", "[http]") {
  fake_source source = clustered();
  CHECK(contains(body_of(source, "/metrics"), "troupe_route_losses_total{peer=\"n2\"} 3\n"));
  source.a_cluster.routes.push_back(a_route()); // a second one to the same server
  source.a_cluster.routes.back().rid = 8;
  source.a_cluster.missing.push_back(a_route());
  source.a_cluster.missing.back().remote_name = "a\"b\\c\nd";
  const std::string page = body_of(source, "/metrics");
  CHECK(contains(page, "troupe_route_sent_messages_total{peer=\"n2\"} 4\n"));
  CHECK(contains(page, "troupe_route_losses_total{peer=\"n2\"} 3\n"));
  CHECK(contains(page, "troupe_route_sent_messages_total{peer=\"a\\\"b\\\\c\\nd\"} 2\n"));
  CHECK(contains(page, "troupe_routes 2\n"));
  CHECK(contains(page, "troupe_routes_missing 1\n"));
}

TEST_CASE("metrics: a server without a cluster has no routes", "[http]") {
  fake_source source;
  const std::string page = body_of(source, "/metrics");
  CHECK_FALSE(contains(page, "troupe_route"));
}
