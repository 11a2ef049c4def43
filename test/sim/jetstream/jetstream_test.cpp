#include <set>
#include <vector>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/seed_search.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr uint64_t usual_jetstream_seeds = TROUPE_SIM_SEEDS * 5 / 2;

std::vector<rare_path> paths_of(const jetstream_shape& shape) {
  using enum rare_path;
  std::vector<rare_path> paths{kill,           power_cut,      crash_in_disk_call,
                               clean_restart,  pause,          clock_step,
                               slow_disk,      second_segment, unanswered_write_stored,
                               duplicate,      failed_compare, purge,
                               message_delete, redelivery,     stream_delete};
  // Otherwise too few faults hit a disk for a short search.
  if (shape.jetstream_nodes == shape.nodes) paths.push_back(torn_write);
  if (shape.nodes > 1) paths.insert(paths.end(), {partition, one_way_partition});
  if (shape.replicas >= 3) paths.push_back(empty_disk);
  return paths;
}

void search_seeds(jetstream_shape shape, uint64_t usual_seeds) {
  actor_fixture actors;
  seed_search search("JETSTREAM", usual_seeds);
  shape.is_logged = search.only != 0;
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    const run_outcome outcome = run_jetstream_scenario(actors.sys, seed, shape);
    if (!outcome.fault.empty()) FAIL(outcome.fault);
    search.reached.add(outcome.paths);
  }
  search.check_reached(paths_of(shape));
}

/// The violation of the first seed that fails.
std::string first_violation(const jetstream_shape& shape) {
  actor_fixture actors;
  std::string found;
  for (uint64_t seed = 1; seed <= 50 && found.empty(); ++seed)
    found = run_jetstream_scenario(actors.sys, seed, shape).fault;
  return found;
}

} // namespace

TEST_CASE("simulated JetStream: one node keeps its promises under any faults", "[jetstream]") {
  search_seeds({}, usual_jetstream_seeds);
}

TEST_CASE("simulated JetStream: so does the only node with JetStream among three", "[jetstream]") {
  search_seeds({.nodes = 3}, TROUPE_SIM_SEEDS);
}

TEST_CASE("simulated JetStream: a seed repeats each answer at the same time", "[jetstream]") {
  actor_fixture actors;
  const auto digests = [&] {
    std::set<uint64_t> all;
    for (uint64_t seed = 1; seed <= 12; ++seed)
      all.insert(run_jetstream_scenario(actors.sys, seed, {.nodes = 1 + seed % 2 * 2}).digest);
    return all;
  };
  const std::set<uint64_t> first = digests();
  CHECK(first.size() == 12);
  CHECK(digests() == first);
}

TEST_CASE("simulated JetStream: a seed fails if PubAcks do not wait for the sync", "[jetstream]") {
  const auto sync_late = [](cluster_simulation& world) {
    std::string& config = world.configs[0];
    config.insert(config.find("store_dir"), "sync_interval: 1m, ");
  };
  const std::string violation = first_violation({.sabotage = sync_late});
  INFO(violation);
  CHECK(violation.find(", sequence ") != violation.npos);
}

TEST_CASE("simulated JetStream: a seed fails if the only disk is replaced", "[jetstream]") {
  const auto replace_disk = [](cluster_simulation& world) {
    world.after(1s, [&world] {
      world.kill(0);
      world.hosts[0].disk = simulated_disk{1};
      world.start(0);
    });
  };
  CHECK(first_violation({.sabotage = replace_disk}).starts_with("a stream or consumer was lost"));
}

} // namespace troupe::test
