#include "actors/reactor/busy_core.hpp"

#include <algorithm>
#include <optional>

#include "test/catch.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

struct named_load final : busy_actor {
  explicit named_load(std::string name, std::string account = "A")
      : name(std::move(name)), account(std::move(account)) {}
  void describe_load(observe::actor_facts& facts) override {
    facts.name = name;
    facts.account = account;
  }
  std::string name, account;
};

observe::busy_snapshot busy_at(const busy_core& core, nanos now) {
  observe::busy_snapshot out;
  core.report(out, now);
  return out;
}

static_assert(sizeof(busy_actor) <= 16, "each connection has one");

TEST_CASE("busy core: shares and rates expire, and an account's total stays") {
  busy_core core;
  named_load a("a"), b("b");
  a.count_messages(7, 10s); // too old at the first sample
  a.count_messages(400, 100s);
  core.charge(a, 1s, 100s);
  core.charge(b, 2s, 102s);
  auto seen = busy_at(core, 102s);
  REQUIRE(seen.actors.size() == 2);
  CHECK(seen.actors[0].recent.share == 0.25);
  CHECK(seen.actors[0].recent.msgs_per_second == 100);
  CHECK(seen.accounts["A"].share == 0.75);
  seen = busy_at(core, 107s);
  CHECK(seen.actors.empty());
  CHECK(seen.accounts["A"].total == 3s);
}

TEST_CASE("busy core: a step that is longer than the window takes one core") {
  busy_core core;
  named_load a("a");
  core.charge(a, 60s, 100s);
  CHECK(busy_at(core, 100s).actors.at(0).recent.share == 1);
}

TEST_CASE("busy core: a crowd fills bounded tables and leaves the busiest actor its row") {
  busy_core core;
  named_load hot("hot");
  core.charge(hot, 1s, 100s);
  std::optional<named_load> quiet; // all have one address
  for (size_t i = 0; i < busy_core::max_accounts + 10; ++i)
    core.charge(quiet.emplace("quiet", std::to_string(i)), 1us, 100s);
  const auto seen = busy_at(core, 100s);
  CHECK(seen.actors.size() == busy_core::max_actors);
  CHECK(seen.accounts.size() == busy_core::max_accounts);
  CHECK(seen.actors.at(0).facts.name == "hot");
}

TEST_CASE("busy core: the longest turn names the actor with the largest sum in it") {
  busy_core core;
  named_load a("a"), b("b");
  core.charge(b, 20ms, 100s);
  core.end_turn(20ms, 20ms, 100s);
  core.charge(a, 10ms, 101s);
  core.charge(a, 10ms, 101s);
  core.charge(b, 15ms, 101s);
  core.end_turn(35ms, 55ms, 101s);
  core.charge(b, 30ms, 102s);
  core.end_turn(30ms, 85ms, 102s);
  CHECK(busy_at(core, 130s).reactors.at(0).longest.actor.name == "a");
  CHECK(busy_at(core, 140s).reactors.at(0).longest.took == 0s);
}

} // namespace
} // namespace troupe
