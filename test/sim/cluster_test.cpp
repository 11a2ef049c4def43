#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <set>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/scenario.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

operations kept_operations(uint64_t seed) {
  operations ops = operations_of(seed);
  if (const char* const keep = std::getenv("CLUSTER_KEEP")) {
    const std::string listed = ',' + std::string(keep) + ',';
    std::erase_if(ops, [&](const operation& op) {
      return listed.find(',' + std::to_string(op.number) + ',') == listed.npos;
    });
  }
  return ops;
}

/// The violation, the operations that it needs, and the command that repeats it.
std::string shrunk_failure(decltype(run_scenario)& run, caf::actor_system& system, uint64_t seed) {
  const operations fewest = shrink(kept_operations(seed), [&](const operations& ops) {
    return !run(system, seed, ops).fault.empty();
  });
  std::string numbers, lines;
  for (const operation& op : fewest) {
    numbers += (numbers.empty() ? "" : ",") + std::to_string(op.number);
    lines += describe(op) + '\n';
  }
  return run(system, seed, fewest).fault + '\n' + lines + "CLUSTER_SEED=" + std::to_string(seed)
         + " CLUSTER_KEEP=" + numbers + " test_sim";
}

void try_seeds(decltype(run_scenario)& run, std::initializer_list<rare_path> to_reach) {
  actor_fixture actors;
  seed_search search("CLUSTER", TROUPE_SIM_SEEDS);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("CLUSTER_SEED=" << seed);
    const run_outcome outcome = run(actors.sys, seed, kept_operations(seed));
    search.reached.add(outcome.paths);
    if (outcome.fault.empty()) continue;
    // A trace is to show one run.
    FAIL((std::getenv("CLUSTER_TRACE") != nullptr ? outcome.fault
                                                  : shrunk_failure(run, actors.sys, seed)));
  }
  search.check_reached(to_reach);
}

} // namespace

TEST_CASE("simulated cluster: routes, interest and messages hold under any faults", "[cluster]") {
  using enum rare_path;
  try_seeds(run_scenario,
            {route_handshake, compressed_link, stale_link, refused_duplicate, full_window,
             held_by_backlog, held_by_reader, hurried_past_reader, lame_duck});
}

TEST_CASE("simulated cluster: the same holds in trees of gateways and leaf nodes", "[cluster]") {
  using enum rare_path;
  try_seeds(run_tree_scenario,
            {leaf_handshake, gateway_handshake, stale_link, lame_duck, full_window, held_by_backlog,
             held_by_reader, hurried_past_reader, prefixed_reply, expired_prefix});
}

TEST_CASE("simulated cluster: a seed repeats each byte at the same time", "[cluster]") {
  actor_fixture actors;
  for (const auto run : {run_scenario, run_tree_scenario}) {
    const auto digests = [&] {
      std::set<uint64_t> all;
      for (uint64_t seed = 1; seed <= 4; ++seed)
        all.insert(run(actors.sys, seed, operations_of(seed)).digest);
      return all;
    };
    const std::set<uint64_t> first = digests();
    CHECK(first.size() == 4);
    CHECK(digests() == first);
  }
}

TEST_CASE("simulated cluster: shrinking keeps the operations that a failure needs", "[cluster]") {
  const operations fewest = shrink(operations_of(1), [](const operations& ops) {
    return std::ranges::count(ops, 7U, &operation::number) == 1
           && std::ranges::count(ops, 41U, &operation::number) == 1;
  });
  REQUIRE(fewest.size() == 2);
  CHECK(fewest[0].number == 7);
  CHECK(fewest[1].number == 41);
}

} // namespace troupe::test
