#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include "actors/jetstream/replica/replica_rules.hpp"
#include "storage/segment/draft.hpp"
#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/seed_search.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr uint64_t usual_jetstream_seeds = TROUPE_SIM_SEEDS * 5 / 2;
constexpr size_t most_failures = 20;

const jetstream_shape three_replicas{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
const jetstream_shape three_in_memory{
    .nodes = 3, .jetstream_nodes = 3, .replicas = 3, .is_in_memory = true};

std::vector<rare_path> paths_of(const jetstream_shape& shape) {
  using enum rare_path;
  if (std::ranges::count(shape.faults, hanging_disk) > 0)
    return {hanging_disk, disk_errors, unfit_node, exit_for_log, one_way_partition, power_cut};
  if (!shape.faults.empty()) return shape.faults;
  if (shape.toggles_paging) return {missed_page, end_of_paging};
  if (shape.changes_releases)
    return {way_back, refused_upgrade,  raised_level, founded_at_next_level,
            transfer, catalog_transfer, power_cut};
  if (shape.lazy != lazy_streams::none) return {kill, power_cut, doubt, failover};
  if (shape.has_options) return {dead_letter, overtaken_key, direct_get, kill, power_cut};
  if (shape.changes == member_changes::regions)
    return {other_region, region_cut_off, deleted_replica};
  if (shape.regions > 1) return {region_cut_off, failover, meta_failover};
  if (shape.has_bad_disks)
    return {replaced_peer,  cancelled_change, deleted_replica, empty_disk, damaged_log,
            flipped_stream, cut_stream,       rotten_segment,  full_disk,  repair};
  if (shape.changes == member_changes::server_removal) return {removed_server, transfer};
  if (shape.changes == member_changes::through_one)
    return {replaced_peer, cancelled_change, deleted_replica, new_group, ended_group};
  if (shape.changes == member_changes::three_or_more)
    return {replaced_peer, cancelled_change, deleted_replica, empty_disk};
  std::vector<rare_path> paths{kill,
                               power_cut,
                               crash_in_disk_call,
                               clean_restart,
                               pause,
                               clock_step,
                               slow_disk,
                               unanswered_write_stored,
                               duplicate,
                               failed_compare,
                               purge,
                               message_delete,
                               redelivery,
                               stream_delete,
                               stream_update,
                               stream_created_again};
  if (!shape.is_in_memory) paths.insert(paths.end(), {second_segment, missed_page, paged_read});
  // Otherwise too few faults hit a disk for a short search.
  if (shape.nodes == 1) paths.insert(paths.end(), {torn_write, failed_stream, failed_consumer});
  if (shape.nodes > 1) paths.insert(paths.end(), {partition, one_way_partition, slow_route});
  if (shape.jetstream_nodes > 1) paths.insert(paths.end(), {meta_step_down, meta_failover});
  if (shape.replicas >= 3)
    paths.insert(paths.end(), {empty_disk, damaged_log, shifting_majority, step_down, failover,
                               reopening, transfer, fault_in_transfer, catalog_transfer, doubt});
  if (shape.replicas == 3 && shape.nodes == 3 && !shape.is_in_memory)
    paths.insert(paths.end(),
                 {flipped_stream, cut_stream, rotten_segment, damaged_catalog, full_disk, repair,
                  direct_get, old_store, node_at_limit, declined_entry, adopted_draft});
  return paths;
}

void search_seeds(jetstream_shape shape, uint64_t usual_seeds) {
  actor_fixture actors;
  seed_search search("JETSTREAM", usual_seeds);
  shape.is_logged = search.only != 0;
  size_t failures = 0;
  for (uint64_t seed = search.first; seed <= search.last && failures < most_failures; ++seed) {
    const run_outcome outcome = run_jetstream_scenario(actors.sys, seed, shape);
    search.reached.add(outcome.paths);
    if (outcome.fault.empty()) continue;
    ++failures;
    FAIL_CHECK("JETSTREAM_SEED=" << seed << ": " << outcome.fault);
  }
  // Under sanitizers a cluster gets too few seeds for all paths.
  const bool is_short = shape.jetstream_nodes > 1 && search.last - search.first < 49;
  if (failures == 0 && !is_short) search.check_reached(paths_of(shape));
}

void check_seed(const jetstream_shape& shape, uint64_t seed) {
  actor_fixture actors;
  const run_outcome outcome = run_jetstream_scenario(actors.sys, seed, shape);
  if (!outcome.fault.empty()) FAIL_CHECK("JETSTREAM_SEED=" << seed << ": " << outcome.fault);
}

/// As Jepsen ran them: five replicas, and few kinds of faults.
void search_jepsen_seeds(std::vector<rare_path> faults) {
  search_seeds({.nodes = 5, .jetstream_nodes = 5, .replicas = 5, .faults = std::move(faults)},
               TROUPE_SIM_SEEDS / 16);
}

void search_region_seeds(size_t regions, bool has_leaf_region, member_changes changes) {
  const size_t nodes = regions * jetstream_shape::region_size;
  search_seeds({.nodes = nodes,
                .jetstream_nodes = nodes,
                .replicas = 3,
                .changes = changes,
                .regions = regions,
                .has_leaf_region = has_leaf_region},
               TROUPE_SIM_SEEDS / 16);
}

/// The violation of the first seed that fails.
std::string first_violation(const jetstream_shape& shape, uint64_t seeds = 50) {
  actor_fixture actors;
  for (uint64_t seed = 1; seed <= seeds; ++seed)
    if (const std::string found = run_jetstream_scenario(actors.sys, seed, shape).fault;
        !found.empty())
      return found + " (seed " + std::to_string(seed) + ')';
  return {};
}

[[maybe_unused]] std::string violation_without(bool jetstream::replica_rules::* rule,
                                               const jetstream_shape& shape) {
  jetstream::rules_in_force.*rule = false;
  std::string found = first_violation(shape, 1000);
  jetstream::rules_in_force = {};
  return found;
}

} // namespace

TEST_CASE("simulated JetStream: one node keeps its promises under any faults",
          "[jetstream][search]") {
  search_seeds({}, usual_jetstream_seeds);
}

TEST_CASE("simulated JetStream: so does the only node with JetStream among three",
          "[jetstream][search]") {
  search_seeds({.nodes = 3}, TROUPE_SIM_SEEDS);
}

TEST_CASE("simulated JetStream: three replicas on three nodes", "[jetstream][replicas][search]") {
  search_seeds(three_replicas, TROUPE_SIM_SEEDS * 3 / 2);
}

TEST_CASE("simulated JetStream: successors die in a handover", "[jetstream][replicas]") {
  // With g++, these seeds have a publish in the relay at that moment.
  for (const uint64_t seed : {23052U, 24126U})
    check_seed(three_replicas, seed);
}

TEST_CASE("simulated JetStream: the last whole replica is on a full disk",
          "[jetstream][replicas]") {
  check_seed(three_replicas, 2911); // with g++, its leader then loses its disk
}

TEST_CASE("simulated JetStream: nodes at their limits", "[jetstream][replicas][search]") {
  using enum rare_path;
  jetstream_shape shape = three_replicas;
  shape.faults = {node_at_limit, node_at_limit, node_at_limit, full_disk, kill, partition};
  search_seeds(shape, TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: disks hang or fail, and machines fall silent",
          "[jetstream][replicas][search]") {
  using enum rare_path;
  const std::array<jetstream_shape, 3> shapes{
      three_replicas, three_in_memory,
      jetstream_shape{.nodes = 5, .jetstream_nodes = 4, .replicas = 3}};
  for (jetstream_shape shape : shapes) {
    shape.faults = {hanging_disk, hanging_disk, disk_errors, pause, one_way_partition, power_cut};
    search_seeds(shape, TROUPE_SIM_SEEDS / 8);
  }
}

TEST_CASE("simulated JetStream: actors fail", "[jetstream][replicas][search]") {
  using enum rare_path;
  jetstream_shape shape = three_replicas;
  shape.faults = {failed_stream, failed_stream, failed_consumer, failed_meta, slow_disk, power_cut};
  search_seeds(shape, TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: dead letters, order by key and linearizable gets",
          "[jetstream][options][search]") {
  search_seeds({.nodes = 3, .jetstream_nodes = 3, .replicas = 3, .has_options = true},
               TROUPE_SIM_SEEDS / 2);
}

TEST_CASE("simulated JetStream: updates begin and end the paging of a stream",
          "[jetstream][paging][search]") {
  search_seeds({.toggles_paging = true}, TROUPE_SIM_SEEDS / 4);
  search_seeds({.nodes = 3, .jetstream_nodes = 3, .replicas = 3, .toggles_paging = true},
               TROUPE_SIM_SEEDS / 4);
}

TEST_CASE("simulated JetStream: lazy streams lose nothing with a minority",
          "[jetstream][lazy][search]") {
  jetstream_shape shape = three_replicas;
  shape.lazy = lazy_streams::cut_on_minority;
  search_seeds(shape, TROUPE_SIM_SEEDS / 4);
}

TEST_CASE("simulated JetStream: no power cut forks a lazy stream", "[jetstream][lazy][search]") {
  jetstream_shape shape = three_replicas;
  shape.lazy = lazy_streams::cut_anywhere;
  shape.faults = {rare_path::power_cut, rare_path::crash_in_disk_call, rare_path::pause,
                  rare_path::partition, rare_path::slow_disk};
  search_seeds(shape, TROUPE_SIM_SEEDS / 4);
}

TEST_CASE("simulated JetStream: servers change their release and the level rises",
          "[jetstream][releases][search]") {
  jetstream_shape shape = three_replicas;
  shape.changes_releases = true;
  search_seeds(shape, TROUPE_SIM_SEEDS / 2);
}

TEST_CASE("simulated JetStream: starts on old copies of a store", "[jetstream][replicas][search]") {
  jetstream_shape shape = three_replicas;
  shape.faults = {rare_path::old_store, rare_path::old_store, rare_path::power_cut,
                  rare_path::cut_stream};
  search_seeds(shape, TROUPE_SIM_SEEDS / 4);
  check_seed(shape, 22497); // with g++, a deleted stream meets its namesake's tombstone
}

TEST_CASE("simulated JetStream: three replicas on five nodes", "[jetstream][replicas][search]") {
  search_seeds({.nodes = 5, .jetstream_nodes = 5, .replicas = 3}, TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: five replicas", "[jetstream][replicas][search]") {
  search_seeds({.nodes = 5, .jetstream_nodes = 5, .replicas = 5}, TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: three replicas in memory", "[jetstream][replicas][search]") {
  search_seeds(three_in_memory, TROUPE_SIM_SEEDS * 3 / 4);
}

TEST_CASE("simulated JetStream: one replica in a cluster", "[jetstream][replicas][search]") {
  search_seeds({.nodes = 3, .jetstream_nodes = 3}, TROUPE_SIM_SEEDS / 2);
}

TEST_CASE("simulated JetStream: streams move and scale from three to five",
          "[jetstream][members][search]") {
  search_seeds(
      {.nodes = 5, .jetstream_nodes = 5, .replicas = 3, .changes = member_changes::three_or_more},
      TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: streams move and scale on bad disks",
          "[jetstream][members][search]") {
  search_seeds({.nodes = 4,
                .jetstream_nodes = 4,
                .replicas = 3,
                .has_bad_disks = true,
                .changes = member_changes::three_or_more},
               TROUPE_SIM_SEEDS / 4);
}

TEST_CASE("simulated JetStream: streams in memory move and scale up",
          "[jetstream][members][search]") {
  search_seeds({.nodes = 4,
                .jetstream_nodes = 4,
                .replicas = 3,
                .is_in_memory = true,
                .changes = member_changes::three_or_more},
               TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: streams scale through one replica",
          "[jetstream][members][search]") {
  search_seeds(
      {.nodes = 3, .jetstream_nodes = 3, .replicas = 3, .changes = member_changes::through_one},
      TROUPE_SIM_SEEDS / 2);
}

TEST_CASE("simulated JetStream: streams in memory scale down to one",
          "[jetstream][members][search]") {
  search_seeds({.nodes = 3,
                .jetstream_nodes = 3,
                .replicas = 3,
                .is_in_memory = true,
                .changes = member_changes::through_one},
               TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: membership change with partition and kill as in Jepsen",
          "[jetstream][members][search]") {
  search_seeds(
      {.nodes = 4, .jetstream_nodes = 4, .replicas = 3, .changes = member_changes::server_removal},
      TROUPE_SIM_SEEDS / 8);
}

TEST_CASE("simulated JetStream: two regions with gateways", "[jetstream][regions][search]") {
  search_region_seeds(2, false, member_changes::none);
}

TEST_CASE("simulated JetStream: a leaf cluster extends its hub", "[jetstream][regions][search]") {
  search_region_seeds(2, true, member_changes::none);
}

TEST_CASE("simulated JetStream: streams move in a tree of regions",
          "[jetstream][regions][search]") {
  search_region_seeds(3, true, member_changes::regions);
}

TEST_CASE("simulated JetStream: process crashes as in Jepsen", "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::kill});
}

TEST_CASE("simulated JetStream: flipped bits as in Jepsen", "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::flipped_stream, rare_path::rotten_segment, rare_path::kill});
}

TEST_CASE("simulated JetStream: cut files as in Jepsen", "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::cut_stream, rare_path::kill});
}

TEST_CASE("simulated JetStream: a damaged catalog as in Jepsen", "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::damaged_catalog, rare_path::kill});
}

TEST_CASE("simulated JetStream: power cuts as in Jepsen", "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::power_cut});
}

TEST_CASE("simulated JetStream: a power cut with pauses and partitions as in Jepsen",
          "[jetstream][jepsen][search]") {
  search_jepsen_seeds({rare_path::power_cut, rare_path::pause, rare_path::partition});
}

// A rule can take hundreds of seeds, which is too long under sanitizers.
#if TROUPE_SIM_SEEDS >= 100
TEST_CASE("simulated JetStream: a seed fails without any one rule of the replicas",
          "[jetstream][thorough]") {
  using rules = jetstream::replica_rules;
  SECTION("holds_output") { CHECK(violation_without(&rules::holds_output, three_replicas) != ""); }
  SECTION("confirms_answers") {
    CHECK(violation_without(&rules::confirms_answers, three_replicas) != "");
  }
  SECTION("holds_units") { CHECK(violation_without(&rules::holds_units, three_replicas) != ""); }
  SECTION("syncs_before_checkpoint") {
    CHECK(violation_without(&rules::syncs_before_checkpoint, three_replicas) != "");
  }
  SECTION("reopens_files") {
    CHECK(violation_without(&rules::reopens_files, three_replicas) != "");
  }
  SECTION("doubts_new_replicas") {
    CHECK(violation_without(&rules::doubts_new_replicas, three_in_memory) != "");
  }
  SECTION("confirms_absence") {
    CHECK(violation_without(&rules::confirms_absence, three_replicas) != "");
  }
}

TEST_CASE("simulated JetStream: a seed fails if the log names a draft before its sync",
          "[jetstream][thorough]") {
  storage::draft_rules_in_force.syncs_before_log = false;
  const std::string found = first_violation(three_replicas, 1000);
  storage::draft_rules_in_force = {};
  CHECK(found != "");
}
#endif

TEST_CASE("simulated JetStream: a seed repeats each answer at the same time",
          "[jetstream][thorough]") {
  actor_fixture actors;
  const auto digests = [&] {
    std::set<uint64_t> all;
    const std::array<jetstream_shape, 3> shapes{{{}, {.nodes = 3}, three_replicas}};
    for (uint64_t seed = 1; seed <= 12; ++seed)
      all.insert(run_jetstream_scenario(actors.sys, seed, shapes.at(seed % 3)).digest);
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
  actor_fixture actors;
  std::string violation;
  // If no client calls the API meanwhile, only the last write shows the loss.
  for (uint64_t seed = 1; violation.empty() || violation.starts_with("without faults"); ++seed) {
    REQUIRE(seed <= 50);
    violation = run_jetstream_scenario(actors.sys, seed, {.sabotage = replace_disk}).fault;
  }
  INFO(violation);
  // A client or the look at the nodes may notice it first.
  CHECK((violation.starts_with("a stream or consumer was lost")
         || violation.starts_with("node0 has removed a stream without an order")));
}

} // namespace troupe::test
