#include <algorithm>
#include <cstdlib>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/scenario.hpp"

namespace troupe::test {
namespace {

uint64_t number_from_environment(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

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

void try_seeds(decltype(run_scenario)& run) {
  actor_fixture actors;
  const uint64_t one = number_from_environment("CLUSTER_SEED", 0);
  const uint64_t last = one != 0 ? one : number_from_environment("CLUSTER_SEEDS", TROUPE_SIM_SEEDS);
  for (uint64_t seed = std::max<uint64_t>(one, 1); seed <= last; ++seed) {
    INFO("CLUSTER_SEED=" << seed);
    const auto fails = [&](const operations& ops) { return !run(actors.sys, seed, ops).empty(); };
    if (!fails(kept_operations(seed))) continue;
    const operations fewest = shrink(kept_operations(seed), fails);
    std::string numbers, lines;
    for (const operation& op : fewest) {
      numbers += (numbers.empty() ? "" : ",") + std::to_string(op.number);
      lines += describe(op) + '\n';
    }
    FAIL(run(actors.sys, seed, fewest)
         << '\n'
         << lines << "CLUSTER_SEED=" << seed << " CLUSTER_KEEP=" << numbers << " test_sim");
  }
  SUCCEED();
}

} // namespace

TEST_CASE("simulated cluster: routes, interest and messages hold under any faults", "[cluster]") {
  try_seeds(run_scenario);
}

TEST_CASE("simulated cluster: the same holds in trees of gateways and leaf nodes", "[cluster]") {
  try_seeds(run_tree_scenario);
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
