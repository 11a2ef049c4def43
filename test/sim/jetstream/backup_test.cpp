// `troupe backup` and `troupe restore` beside the usual clients, with faults aimed at their
// transfers.
#include <functional>
#include <string>
#include <vector>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/jetstream/backup_operator.hpp"
#include "test/sim/jetstream/fault_injector.hpp"
#include "test/sim/jetstream/history_checker.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/seed_search.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

class backup_scenario {
public:
  backup_scenario(cluster_simulation& world, const jetstream_shape& shape)
      : world_(world), clients_(world, shape), faults_(world, shape), operator_(world, clients_) {}

  void run() {
    watch_logs(world_, faults_, false);
    for (size_t node = 0; node < world_.servers.size(); ++node)
      world_.start(node);
    clients_.set_up();
    await_idle();
    play_faults();
    faults_.end();
    await_idle();
    insist("a backup", &backup_operator::back_up);
    insist("a restore", &backup_operator::restore);
    insist("a read of the restored streams", &backup_operator::read_restores);
    if (world_.fault.empty()) clients_.read_back();
    await_idle();
    for (const stream_history& stream : clients_.streams)
      if (world_.fault.empty()) world_.fail(check_history(stream));
    clients_.give_up();
    await_idle();
    for (size_t node = 0; node < world_.servers.size(); ++node)
      world_.kill(node);
    world_.shut_down();
  }

private:
  void await_idle() {
    if (!world_.run_until([this] { return clients_.is_idle() && operator_.is_idle(); },
                          world_.time + 5min))
      world_.fail("a command, or " + clients_.awaited() + ", does not end");
  }

  void play_faults() {
    operator_.on_transfer = [this] {
      if (world_.below(4) != 0 || strikes_ == 0) return;
      --strikes_;
      world_.after(0ns, [this] { clients_.burst(); });
      world_.after(world_.up_to(10ms), [this] { faults_.strike(); });
    };
    for (int round = 0; round < 5 && world_.fault.empty(); ++round) {
      strikes_ = world_.below(3);
      if (world_.below(4) == 0) faults_.strike();
      clients_.burst();
      world_.run_until(world_.time + world_.up_to(world_.below(2) == 0 ? 100ms : 3s));
      clients_.burst();
      if (world_.below(3) == 0) operator_.restore();
      else operator_.back_up();
      await_idle();
    }
    operator_.on_transfer = nullptr;
  }

  /// The reservation of an interrupted restore may have to expire first.
  void insist(const std::string& what, void (backup_operator::*command)()) {
    for (const nanos until = world_.time + 1min; world_.fault.empty();
         world_.run_until(world_.time + 2s)) {
      (operator_.*command)();
      await_idle();
      if (operator_.failure().empty()) return;
      if (world_.time > until)
        world_.fail("without faults, " + what + " fails: " + operator_.failure());
    }
  }

  cluster_simulation& world_;
  workload clients_;
  fault_injector faults_;
  backup_operator operator_;
  uint64_t strikes_ = 0; // left for this command
};

void search_backup_seeds(jetstream_shape shape, uint64_t seeds, std::vector<rare_path> paths) {
  using enum rare_path;
  // No disk is lost: a stream has one copy while it is restored.
  shape.faults = {kill,  power_cut, crash_in_disk_call, clean_restart,
                  pause, slow_disk, failed_stream};
  if (shape.nodes > 1)
    shape.faults.insert(shape.faults.end(), {partition, partition, one_way_partition, slow_route});
  std::string accounts;
  for (size_t n = 0; n < backup_operator::most_restores; ++n)
    accounts += ", R" + std::to_string(n) + " { jetstream: enabled }";
  actor_fixture actors;
  seed_search search("JETSTREAM", seeds);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    cluster_simulation world(actors.sys, seed, seed % 2 == 0 ? 1 : 2);
    world.is_logged = world.is_logged || search.only != 0;
    add_jetstream_servers(world, shape, accounts);
    backup_scenario(world, shape).run();
    search.reached.add(world.paths);
    if (!world.fault.empty()) FAIL_CHECK("JETSTREAM_SEED=" << seed << ": " << world.fault);
  }
  paths.insert(paths.end(), {backup, restore, backup_increment, acked_chunk});
  if (TROUPE_SIM_SEEDS >= 100) search.check_reached(paths); // sanitizers get too few seeds
}

} // namespace

TEST_CASE("simulated JetStream: backups and restores of one node", "[jetstream][backups][search]") {
  using enum rare_path;
  search_backup_seeds({}, TROUPE_SIM_SEEDS / 8,
                      {failed_backup, failed_restore, repeated_restore, command_without_server});
}

TEST_CASE("simulated JetStream: backups and restores of a cluster",
          "[jetstream][backups][search]") {
  using enum rare_path;
  search_backup_seeds({.nodes = 3, .jetstream_nodes = 3, .replicas = 3}, TROUPE_SIM_SEEDS / 8,
                      {failed_backup, failed_restore, repeated_restore, command_without_server,
                       failover_in_backup});
}

TEST_CASE("simulated JetStream: backups and restores across regions",
          "[jetstream][backups][search][thorough]") {
  jetstream_shape shape{.nodes = 6, .jetstream_nodes = 6, .replicas = 3, .regions = 2};
  constexpr uint64_t seeds = 1 + TROUPE_SIM_SEEDS / 100;
  SECTION("gateways") { search_backup_seeds(shape, seeds, {}); }
  shape.has_leaf_region = true;
  SECTION("leaf") { search_backup_seeds(shape, seeds, {rare_path::detoured_transfer}); }
}

} // namespace troupe::test
