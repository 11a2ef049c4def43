// Routes that name several hosts, or only the server itself.
#include "actors/cluster/route_tally.hpp"
#include "test/actors/topology_script.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::cluster;
using namespace troupe::topology_script;
using namespace std::chrono_literals;

TEST_CASE("topology: a server that finds only itself says so once, and keeps looking",
          "[cluster]") {
  const size_t hosts = GENERATE(1U, 3U);
  const bool are_all_own = GENERATE(false, true) || hosts == 1;
  recorded_topology m(server_m_dialing("headless:6222"));
  m.core.start(m.now);
  for (int dials = 0; dials < (hosts == 1 ? 8 : 17); ++dials) {
    REQUIRE(m.warnings.empty());
    m.answer_dial(peer_named("M"), hosts, !are_all_own && dials == 3);
  }
  CHECK(m.core.deadline() == m.now + 5s);
  CHECK(m.core.missing_routes(is_any_route) == lines{"headless:6222"});
  CHECK(tally_routes(m.core).has_addresses == !are_all_own);
  m.answer_dial(peer_named("M"), hosts);
  CHECK(m.warnings.size() == 1);
  m.answer_dial(peer_named("A"), 2);
  CHECK(m.core.peers().all().contains("A"));
  CHECK(m.core.missing_routes(is_any_route).empty());
}

TEST_CASE("topology: a seed that names itself rests while it has a peer", "[cluster]") {
  const size_t own_addresses = GENERATE(1U, 2U);
  recorded_topology m(server_m_dialing("seed:6222"));
  m.core.start(m.now);
  const link_id a = m.arrive(peer_named("A"));
  for (int dials = 0; m.core.deadline() != nanos::max(); ++dials) {
    REQUIRE(dials < 20);
    m.answer_dial(peer_named("M"), own_addresses);
  }
  CHECK(m.warnings.empty());
  CHECK(m.core.missing_routes(is_any_route).empty());
  CHECK(tally_routes(m.core).awaited.empty());
  m.core.on_closed(a, m.now);
  CHECK(m.core.deadline() == m.now + 1s);
}

TEST_CASE("topology: a name of several hosts is searched until all are peers", "[cluster]") {
  topology_settings settings = server_m_dialing("headless:6222");
  if (GENERATE(false, true)) settings.routes.push_back({"localhost:6222", {}, {}});
  recorded_topology m(settings);
  m.core.start(m.now);
  m.at(0s);
  if (settings.routes.size() > 1) m.core.on_introduction(link_id{2}, peer_named("M"), "", m.now);
  m.core.on_connected(link_id{1}, {.hosts = 3});
  m.core.on_introduction(link_id{1}, peer_named("M"), "10.0.0.1", m.now);
  m.answer_dial(peer_named("A"), 3);
  CHECK(tally_routes(m.core).awaited == lines{"nats://headless:6222"});
  for (int dials = 0; dials < 16; ++dials)
    m.answer_dial(peer_named("A"), 3);
  CHECK(tally_routes(m.core).awaited.empty());
  REQUIRE(m.core.deadline() == m.now + 5s);
  for (int dials = 0; dials < 17; ++dials)
    m.answer_dial(peer_named("B"), 3);
  CHECK(m.core.peers().all().size() == 2);
  CHECK(m.core.deadline() == nanos::max());
}
