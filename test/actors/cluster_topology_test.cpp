// Which connections become routes, rule by rule. Whole clusters: cluster_simulation_test.cpp.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "actors/cluster/route_tally.hpp"
#include "actors/cluster/topology_core.hpp"
#include "test/actors/topology_script.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::cluster;
using namespace troupe::topology_script;
using namespace std::chrono_literals;

TEST_CASE("topology: a route to oneself is closed and never dialed again", "[cluster]") {
  recorded_topology m(server_m_dialing("localhost:6222"));
  m.core.start(m.now);
  CHECK(m.at(0s) == lines{"dial localhost:6222 #1"});
  m.core.on_introduction(link_id{1}, peer_named("M"), "10.0.0.1", m.now);
  CHECK(m.events() == lines{"close Duplicate Route #1"});
  CHECK(m.core.deadline() == nanos::max());
  CHECK(m.core.missing_routes(is_any_route) == lines{"localhost:6222"});
  m.arrive(peer_named("A"));
  CHECK(m.core.missing_routes(is_any_route).empty());
}

TEST_CASE("topology: a balancer is dialed until all servers behind it have their routes",
          "[cluster]") {
  recorded_topology m(server_m_dialing("balancer:6222", 3));
  m.core.start(m.now);
  uint64_t dials = 0;
  const auto answer_in_turn = [&](const lines& servers) {
    for (const uint64_t most = dials + 100; m.core.deadline() != nanos::max();) {
      REQUIRE(dials < most);
      m.at(m.core.deadline());
      const peer_info who = with_pool(peer_named(servers[dials % servers.size()]), 3);
      m.core.on_introduction(link_id{++dials}, who, "balancer", m.now);
      m.core.on_pong(link_id{dials}, m.now);
    }
  };
  const auto routes_to = [&](const char* id) { return m.core.peers().all().at(id).slots.size(); };
  SECTION("unless this server alone answers there, and has a peer") {
    m.core.on_introduction(m.core.accept(), peer_named("A"), "10.0.0.1", m.now);
    ++dials; // that connection has taken a number
    answer_in_turn({"M"});
    CHECK(dials == 1 + 8);
  }
  SECTION("and again when a peer tells of a newcomer there, or a route is lost") {
    answer_in_turn({"M", "A", "B"});
    CHECK(routes_to("A") + routes_to("B") == 6);
    peer_info word = peer_named("C");
    word.ip = "nats-route://balancer:6222/";
    m.core.on_news(link_id{2}, word, m.now);
    answer_in_turn({"M", "A", "B", "C"});
    CHECK(routes_to("C") == 3);
    m.core.on_closed(link_id{2}, m.now);
    answer_in_turn({"M", "A", "B", "C"});
    CHECK(routes_to("A") == 3);
  }
  CHECK(m.core.missing_routes(is_any_route).empty());
}

TEST_CASE("topology: a reload renames the cluster and keeps its routes", "[cluster]") {
  recorded_topology m(server_m());
  m.arrive(peer_named("A"));
  m.events();
  topology_settings next = server_m();
  next.self.cluster = "east";
  m.core.configure(next, m.now);
  CHECK(m.events() == lines{"cluster is east"});
  next.self.cluster = "made up";
  next.self.cluster_dynamic = true;
  m.core.configure(next, m.now);
  CHECK(m.core.self().cluster == "east");
}

TEST_CASE("topology: a server of the same name may not come in", "[cluster]") {
  recorded_topology m(server_m());
  peer_info twin = peer_named("T");
  twin.server_name = "name of M";
  m.arrive(twin);
  CHECK(m.events()
        == lines{"log Remote server has a duplicate name: \"name of M\"",
                 "close Duplicate Server Name #1"});
}

TEST_CASE("topology: a made-up cluster name gives way, a configured one does not", "[cluster]") {
  recorded_topology fixed(server_m());
  fixed.arrive(peer_named("A", "east"));
  CHECK(fixed.events() == lines{"close Cluster Name Conflict #1"});
  CHECK_FALSE(fixed.core.settle_cluster(fixed.core.accept(), "east", false, "A", true, fixed.now));
  CHECK(fixed.events()
        == lines{"close Rejecting connection, cluster name \"east\" does not match \"west\" #2"});

  topology_settings dynamic = server_m();
  dynamic.self.cluster_dynamic = true;
  recorded_topology m(dynamic);
  peer_info lower = peer_named("A", "a"), higher = peer_named("B", "x");
  lower.cluster_dynamic = higher.cluster_dynamic = true;
  m.arrive(peer_named("C"));
  m.events();
  m.arrive(lower);
  CHECK(m.events() == lines{"close Cluster Name Conflict #2"});
  m.arrive(higher);
  CHECK(m.events() == lines{"cluster is x", "close Cluster Name Conflict #1", "admit 0 #3"});
}

TEST_CASE("topology: the server that dials fills the pool, one after the other", "[cluster]") {
  recorded_topology m(server_m_dialing("a:6222", 2));
  m.core.start(m.now);
  m.at(0s);
  m.core.on_introduction(link_id{1}, with_pool(peer_named("A"), 3), "a", m.now);
  CHECK(m.events() == lines{"admit 0 #1", "probe #1"});
  CHECK(m.at(1s).empty()); // the next one only after the PONG
  m.core.on_pong(link_id{1}, m.now);
  CHECK(m.at(1s) == lines{"dial a:6222 #2"});
  m.core.on_introduction(link_id{2}, with_pool(peer_named("A"), 3), "a", m.now);
  m.core.on_pong(link_id{2}, m.now);
  m.at(1s);
  m.core.on_introduction(link_id{3}, with_pool(peer_named("A"), 3), "a", m.now);
  CHECK(m.events() == lines{"admit 2 #3", "probe #3"}); // the larger pool counts
  m.core.on_pong(link_id{3}, m.now);
  CHECK(m.core.deadline() == nanos::max());
}

TEST_CASE("topology: places that cannot be are refused as nats-server does", "[cluster]") {
  topology_settings s = server_m(3);
  s.accounts = {"$SYS"};
  recorded_topology m(s);
  m.arrive(with_pool(peer_named("A"), 3, 3));
  m.arrive(with_pool(peer_named("A"), 3, -1));
  m.arrive(with_pool(peer_named("A"), 0, 1));
  peer_info dedicated = with_pool(peer_named("A"), 3);
  dedicated.route_account = "B";
  m.arrive(dedicated);
  dedicated.route_pool_size = 0;
  m.arrive(dedicated);
  CHECK(m.events()
        == lines{"close Invalid route pool index: 3 - pool size is 3 #1",
                 "close Invalid route pool index: -1 - pool size is 3 #2",
                 "close Route pool index should not be set but is set to 1 #3",
                 "close No route for account \"B\" #4",
                 "close Not possible to have a dedicated route for account \"B\" between those "
                 "servers #5"});
  CHECK(m.core.peers().all().empty());
}

TEST_CASE("topology: a second connection takes the place of a route only if that is dead",
          "[cluster]") {
  recorded_topology m(server_m());
  m.arrive(peer_named("A"));
  m.events();
  m.arrive(peer_named("A"));
  CHECK(m.events() == lines{"probe #1"});
  m.core.on_pong(link_id{1}, m.now);
  CHECK(m.events() == lines{"close Duplicate Route #2"});
  m.arrive(peer_named("A"));
  m.events();
  CHECK(m.at(5s) == lines{"close Stale Connection #1", "admit 0 #3"});
}

TEST_CASE("topology: if both dial, the server with the larger id gives way", "[cluster]") {
  for (const bool larger : {false, true}) {
    const std::string other = larger ? "A" : "Z";
    recorded_topology m(server_m_dialing("a:6222"));
    m.core.start(m.now);
    m.at(0s);
    m.core.on_introduction(link_id{1}, peer_named(other), "a", m.now);
    m.events();
    m.arrive(peer_named(other));
    CHECK(m.events()
          == (larger ? lines{"close Duplicate Route #1", "admit 0 #2"} : lines{"probe #1"}));
  }
}

TEST_CASE(
    "topology: a lost route is dialed again after a second, ever more slowly if so configured",
    "[cluster]") {
  topology_settings s = server_m_dialing("a:6222");
  s.connect_backoff = true;
  recorded_topology m(s);
  m.core.start(m.now);
  std::vector<int64_t> waits;
  for (uint64_t i = 1; i <= 8; ++i) {
    const nanos due = m.core.deadline();
    waits.push_back((due - m.now) / 1s);
    CHECK(m.at(due) == lines{"dial a:6222 #" + std::to_string(i)});
    m.core.on_closed(link_id{i}, m.now);
  }
  CHECK(waits == std::vector<int64_t>{0, 1, 2, 4, 8, 16, 30, 30});
}

TEST_CASE("topology: servers that others tell of are dialed, known ones are not", "[cluster]") {
  topology_settings s = server_m();
  s.connect_retries = 1;
  recorded_topology m(s);
  const link_id a = m.arrive(peer_named("A"));
  m.events();
  peer_info word = peer_named("B");
  word.ip = "nats-route://10.0.0.7:6222/";
  m.core.on_news(a, word, m.now);
  CHECK(m.at(0s) == lines{"dial 10.0.0.7:6222 #2"});
  m.core.on_news(a, word, m.now);
  CHECK(m.at(0s).empty());
  m.core.on_closed(link_id{2}, m.now);
  CHECK(m.at(2s) == lines{"dial 10.0.0.7:6222 #3"});
  m.core.on_closed(link_id{3}, m.now);
  CHECK(m.at(1h).empty()); // connect_retries is 1
  for (const std::string url : {"", "nats-route://", "nats-route://host/", "x"}) {
    word.ip = url;
    m.core.on_news(a, word, m.now);
    CHECK(m.at(2h).empty());
  }
}

TEST_CASE("topology: a server's pool is made known also after its pinned route", "[cluster]") {
  topology_settings settings = server_m(3);
  settings.accounts = {"$SYS"};
  recorded_topology m(settings);
  m.arrive(with_pool(peer_named("A"), 3));
  const link_id second_of_a = m.arrive(with_pool(peer_named("A"), 3, 1));
  m.arrive(peer_named("Old"));
  m.events();
  peer_info pinned = with_pool(peer_named("B"), 3);
  pinned.route_account = "$SYS";
  m.arrive(pinned);
  CHECK(m.events() == lines{"admit $SYS0 #4"});
  m.arrive(with_pool(peer_named("B"), 3));
  CHECK(m.events() == lines{"admit 0 #5", "tell of B 1 #1", "tell of B 1 #3"});
  m.arrive(with_pool(peer_named("B"), 3, 1));
  CHECK(m.events() == lines{"admit 1 #6"});
  pinned.server_id = "A";
  m.arrive(pinned);
  CHECK(m.events() == lines{"admit $SYS0 #7", "tell of A$SYS 1 #5", "tell of B$SYS 1 #1"});
  m.core.on_closed(second_of_a, m.now);
  CHECK(m.events() == lines{"tell of B 2 #1", "tell of B$SYS 2 #1", "tell of Old 2 #1"});
}

TEST_CASE("topology: gossip brings the pool to a server that has only a pinned route",
          "[cluster]") {
  topology_settings settings = server_m(3);
  settings.accounts = {"$SYS"};
  recorded_topology m(settings);
  const link_id a = m.arrive(with_pool(peer_named("A"), 3));
  peer_info b = with_pool(peer_named("B"), 3);
  b.ip = "nats-route://b:6222/";
  peer_info pinned = b;
  pinned.route_account = "$SYS";
  const link_id pinned_route = m.arrive(pinned);
  lines expected;
  SECTION("by a dial") { expected = {"dial b:6222 #3"}; }
  SECTION("unless that server has begun to fill it") { m.arrive(b); }
  SECTION("unless that server is leaving") {
    pinned.lame_duck = true;
    m.core.on_news(pinned_route, pinned, m.now);
  }
  m.events();
  m.core.on_news(a, b, m.now);
  CHECK(m.at(0s) == expected);
}

TEST_CASE("topology: gossip brings a pinned route to a server that has only its pool",
          "[cluster]") {
  topology_settings settings = server_m(1);
  settings.accounts = {"$SYS", "ORDERS"};
  recorded_topology m(settings);
  const link_id a = m.arrive(peer_named("A"));
  peer_info b = with_pool(peer_named("B"), 1);
  b.ip = "nats-route://b:6222/";
  m.arrive(b);
  b.route_account = "$SYS";
  m.arrive(b);
  m.events();
  const auto hear_of = [&](const char* account) {
    b.route_account = account;
    m.core.on_news(a, b, m.now);
    return m.at(m.now);
  };
  CHECK(hear_of("").empty());
  CHECK(hear_of("$SYS").empty());
  CHECK(hear_of("not pinned here").empty());
  CHECK(hear_of("ORDERS") == lines{"dial b:6222 #4"});
  m.core.on_introduction(link_id{4}, with_pool(peer_named("B"), 1), "b", m.now);
  CHECK(m.events() == lines{"admit ORDERS0 #4", "probe #4"});
  m.core.on_closed(link_id{4}, m.now);
  CHECK(hear_of("ORDERS").empty()); // gossip does not hasten the try after a refusal
  for (uint64_t link = 5; link < 12; ++link) {
    REQUIRE(m.at(m.now + 1s) == lines{"dial b:6222 #" + std::to_string(link)});
    m.core.on_introduction(link_id{link}, with_pool(peer_named("B"), 1), "b", m.now);
    m.core.on_closed(link_id{link}, m.now);
    m.events();
  }
  CHECK(m.at(1min).empty());
  CHECK(hear_of("ORDERS").empty()); // nor does it renew the eight tries
}

TEST_CASE("topology: gossip of a pinned route waits until both ends pin it", "[cluster]") {
  topology_settings settings = server_m(1);
  settings.accounts = {"X"};
  recorded_topology m(settings);
  const peer_info a = with_pool(peer_named("A"), 1);
  peer_info b = with_pool(peer_named("B"), 1);
  m.arrive(a);
  const link_id pool_of_b = m.arrive(b);
  m.events();
  b.route_account = "X";
  const link_id pin_of_b = m.arrive(b);
  CHECK(m.events() == lines{"admit X0 #3"});
  REQUIRE(m.at(3s) == lines{"dial 10.0.0.1:6222 #4"});
  m.core.on_introduction(link_id{4}, a, "10.0.0.1", m.now);
  CHECK(m.events() == lines{"admit X0 #4", "probe #4"});
  SECTION("the peer refuses it") {
    m.core.on_closed(link_id{4}, m.now);
    CHECK(m.events().empty());
  }
  SECTION("the peer takes it") {
    m.core.on_pong(link_id{4}, m.now);
    CHECK(m.events() == lines{"tell of BX 1 #1"});
  }
  SECTION("the other end has left") {
    m.core.on_closed(pin_of_b, m.now);
    m.core.on_closed(pool_of_b, m.now);
    CHECK(m.core.peers().all().at("A").untold.empty());
  }
}

TEST_CASE("topology: routes that a peer leaves out are dialed without gossip", "[cluster]") {
  topology_settings settings = server_m(1);
  settings.accounts = {"$SYS"};
  recorded_topology m(settings);
  peer_info a = with_pool(peer_named("A"), 1);
  m.arrive(a);
  a.route_account = "$SYS";
  const bool is_complete = GENERATE(false, true);
  if (is_complete) m.arrive(a);
  m.events();
  CHECK(m.core.deadline() == 3s);
  CHECK(m.at(3s) == (is_complete ? lines{} : lines{"dial 10.0.0.1:6222 #2"}));
  CHECK(m.core.deadline() == nanos::max());
}

TEST_CASE("topology: dials for a peer's missing routes end", "[cluster]") {
  recorded_topology m(server_m(2));
  const peer_info a = with_pool(peer_named("A"), 2);
  const link_id first = m.arrive(a);
  m.events();
  SECTION("when the peer closes its routes") {
    REQUIRE(m.at(3s) == lines{"dial 10.0.0.1:6222 #2"});
    m.core.on_introduction(link_id{2}, a, "10.0.0.1", m.now);
    m.core.on_pong(link_id{2}, m.now);
    m.core.on_closed(first, m.now);
    m.core.on_closed(link_id{2}, m.now);
    m.events();
  }
  SECTION("also in the middle of a dial") {
    m.at(3s);
    m.core.on_closed(first, m.now);
    m.core.on_introduction(link_id{2}, a, "10.0.0.1", m.now);
    CHECK(m.events() == lines{"close Route Removed #2"});
  }
  SECTION("after eight failures") {
    for (uint64_t link = 2; link < 10; ++link) {
      REQUIRE(m.at(m.core.deadline()) == lines{"dial 10.0.0.1:6222 #" + std::to_string(link)});
      m.core.on_closed(link_id{link}, m.now);
    }
  }
  CHECK(m.at(1min).empty());
  CHECK(m.core.dials().targets().empty());
}

TEST_CASE("topology: a learned server that dies while its pool fills is given up", "[cluster]") {
  recorded_topology m(server_m(3));
  peer_info b = with_pool(peer_named("B"), 3);
  b.ip = "nats-route://b:6222/";
  m.core.on_news(m.arrive(peer_named("A")), b, m.now);
  m.at(0s);
  m.core.on_introduction(link_id{2}, b, "b", m.now);
  m.core.on_pong(link_id{2}, m.now);
  m.core.on_closed(link_id{2}, m.now);
  m.events();
  CHECK(m.at(59min) == lines{"dial b:6222 #3"});
  m.core.on_closed(link_id{3}, m.now);
  CHECK(m.at(1h).empty());
}

TEST_CASE("topology: a reminder is passed on also if the dial has begun", "[cluster]") {
  recorded_topology m(server_m());
  const link_id a = m.arrive(peer_named("A"));
  peer_info word = peer_named("B");
  word.ip = "nats-route://b:6222/";
  word.gossip = gossip_disabled;
  m.core.on_news(a, word, m.now);
  m.at(0s);
  word.gossip = gossip_forced;
  m.core.on_news(a, word, m.now);
  m.core.on_introduction(link_id{2}, peer_named("B"), "b", m.now);
  CHECK(m.events() == lines{"admit 0 #2", "probe #2", "tell of B 0 #1"});
}

TEST_CASE("topology: a lost pinned route causes a reminder, a refused one does not", "[cluster]") {
  topology_settings settings = server_m_dialing("a:6222", 1);
  settings.accounts = {"$SYS"};
  recorded_topology m(settings);
  const peer_info a = with_pool(peer_named("A"), 1);
  m.arrive(a);
  m.arrive(with_pool(peer_named("B"), 1));
  m.core.start(m.now);
  m.at(0s);
  m.core.on_introduction(link_id{3}, a, "a", m.now);
  REQUIRE(m.events().at(0) == "admit $SYS0 #3");
  const bool was_confirmed = GENERATE(false, true);
  if (was_confirmed) m.core.on_pong(link_id{3}, m.now);
  m.core.on_closed(link_id{3}, m.now);
  CHECK(m.events() == (was_confirmed ? lines{"tell of B 2 #1"} : lines{}));
}

TEST_CASE("topology: a new server is made known to the others", "[cluster]") {
  recorded_topology m(server_m());
  m.arrive(peer_named("A"));
  m.arrive(peer_named("B"));
  CHECK(m.events() == lines{"admit 0 #1", "admit 0 #2", "tell of B 1 #1"});
  peer_info quiet = peer_named("C");
  quiet.gossip = gossip_disabled;
  m.arrive(quiet);
  CHECK(m.events() == lines{"admit 0 #3"});
}

TEST_CASE("topology: a peer cannot make this server dial any number of addresses", "[cluster]") {
  recorded_topology m(server_m());
  const link_id a = m.arrive(peer_named("A"));
  for (int i = 0; i < 1100; ++i) {
    peer_info word = peer_named("X" + std::to_string(i));
    word.ip = "nats-route://10.0.0.7:" + std::to_string(i) + "/";
    m.core.on_news(a, word, m.now);
  }
  CHECK(m.core.dials().targets().size() == 1024);
}

TEST_CASE("topology: a server in lame duck mode is not dialed again when it leaves", "[cluster]") {
  recorded_topology m(server_m());
  const link_id a = m.arrive(peer_named("A"));
  peer_info b = peer_named("B");
  b.ip = "nats-route://b:6222/";
  m.core.on_news(a, b, m.now);
  m.at(0s);
  m.core.on_introduction(link_id{2}, b, "b", m.now);
  m.core.on_pong(link_id{2}, m.now);
  b.lame_duck = true;
  m.core.on_news(link_id{2}, b, m.now);
  m.core.on_closed(link_id{2}, m.now);
  m.events();
  CHECK(m.at(1h).empty());
}

TEST_CASE("topology: a peer that arrives during lame duck mode hears of it", "[cluster]") {
  recorded_topology m(server_m());
  m.core.leave();
  m.arrive(peer_named("A"));
  CHECK(m.events() == lines{"admit 0 #1", "tell of M 0 #1"});
}

TEST_CASE("topology: a configured route is missing until its server has one", "[cluster]") {
  recorded_topology t(server_m_dialing("10.0.0.9:6222"));
  t.core.start(t.now);
  CHECK(t.core.missing_routes(is_any_route) == lines{"10.0.0.9:6222"});
  t.at(t.now);
  const link_id link{1};
  CHECK(t.core.has_dialed(link));
  t.core.on_introduction(link, peer_named("P"), "10.0.0.9", t.now);
  CHECK(t.core.missing_routes(is_any_route).empty());
  CHECK(t.core.missing_routes([](link_id) { return false; }) == lines{"10.0.0.9:6222"});
  CHECK(t.core.name_of(link) == "name of P");
  t.core.on_closed(link, t.now);
  CHECK(t.core.missing_routes(is_any_route) == lines{"10.0.0.9:6222"});
}

TEST_CASE("topology: the tally awaits each pod of a chart until it is connected", "[cluster]") {
  topology_settings settings = server_m();
  settings.self.server_name = "nats-0";
  for (const char* address : {"nats-0.headless:6222", "nats-1.headless:6222", "10.0.0.9:6222"})
    settings.routes.push_back({address, "user", "secret"});
  recorded_topology m(settings);
  m.core.start(m.now);
  m.at(0s);
  CHECK(tally_routes(m.core).awaited
        == lines{"nats://nats-1.headless:6222", "nats://10.0.0.9:6222"});

  peer_info pod = peer_named("B");
  pod.server_name = "nats-1";
  const link_id inbound = m.arrive(pod);
  m.arrive(peer_named("C"));
  CHECK(tally_routes(m.core).awaited == lines{"nats://10.0.0.9:6222"});
  m.core.on_introduction(link_id{3}, peer_named("C"), "10.0.0.9", m.now);
  CHECK(tally_routes(m.core).awaited.empty());
  CHECK(tally_routes(m.core).servers.size() == 2);

  m.core.on_closed(inbound, m.now);
  CHECK(tally_routes(m.core).awaited == lines{"nats://nats-1.headless:6222"});
}
