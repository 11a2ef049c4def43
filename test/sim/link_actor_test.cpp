#include <algorithm>
#include <set>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/route_checker.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

/// Each server dials those before it, and has one route to each.
void start_mesh(cluster_simulation& world, size_t size) {
  std::vector<size_t> earlier;
  for (size_t node = 0; node < size; ++node) {
    world.start(world.add(cluster_block(node, earlier, "name: west, pool_size: -1")));
    earlier.push_back(node);
    world.run_until(world.time + 1s);
  }
  world.run_until(world.time + 1min);
  check_routes(world);
  REQUIRE(world.fault.empty());
}

} // namespace

TEST_CASE("simulated cluster: an exception in one link redials that link alone", "[cluster]") {
  actor_fixture actors;
  cluster_simulation world(actors.sys, 1);
  start_mesh(world, 3);
  simulated_server& server = *world.servers[2];
  simulated_end& victim = *world.open_ends(server).front();
  const size_t ends_before = world.ends.size();
  const nanos injected = world.time;

  victim.throws = true;
  server.reactors.wake();
  world.run_until(injected + 1min);

  for (size_t i = 0; i < ends_before; ++i) {
    const simulated_end& end = world.ends[i];
    if (end.closed_at >= injected) CHECK(end.is_open() == (end.number != victim.number));
  }
  REQUIRE(world.ends.size() == ends_before + 2);
  CHECK(world.ends[ends_before].server == &server);
  CHECK(world.ends[ends_before].other->server == victim.other->server);
  for (const observe::route_snapshot& route : server.routes().routes) {
    const bool was_hit = route.remote_id == victim.other->server->id();
    CHECK(route.losses == (was_hit ? 1U : 0U));
    CHECK(route.last_error == (was_hit ? "internal failure: injected" : ""));
  }
  check_routes(world);
  world.shut_down();
  CHECK(world.fault == "");
}

TEST_CASE("simulated cluster: with four reactors, three peers use more than one", "[cluster]") {
  actor_fixture actors;
  cluster_simulation world(actors.sys, 1, 4);
  start_mesh(world, 4);
  for (const auto& server : world.servers) {
    std::set<const socket_set*> watching, reported;
    for (const simulated_end* const end : world.open_ends(*server))
      watching.insert(end->watcher);
    for (const observe::route_snapshot& route : server->routes().routes)
      reported.insert(
          &server->reactors.drivers.at(static_cast<reactor_index>(route.reactor.value_or(0)))
               .sockets());
    CHECK(watching.size() == 3);
    CHECK(reported == watching);
  }
}

} // namespace troupe::test
