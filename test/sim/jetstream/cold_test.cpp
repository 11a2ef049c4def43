// The usual faults and those of a cold store, while the stream `log` moves its messages there.
#include <algorithm>
#include <functional>
#include <vector>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/old_stores.hpp"
#include "test/sim/jetstream/simulated_cold_store.hpp"
#include "test/sim/seed_search.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

void search_cold_seeds(jetstream_shape shape, uint64_t usual_seeds, std::vector<rare_path> paths) {
  using enum rare_path;
  actor_fixture actors;
  seed_search search("JETSTREAM", usual_seeds);
  shape.has_cold_storage = true;
  shape.is_logged = search.only != 0;
  size_t failures = 0;
  for (uint64_t seed = search.first; seed <= search.last && failures < 20; ++seed) {
    const run_outcome outcome = run_jetstream_scenario(actors.sys, seed, shape);
    search.reached.add(outcome.paths);
    if (outcome.fault.empty()) continue;
    ++failures;
    FAIL_CHECK("JETSTREAM_SEED=" << seed << ": " << outcome.fault);
  }
  paths.insert(paths.end(), {cold_upload, cold_read, cold_deletion, cold_outage, lost_cold_answer,
                             wrong_cold_bytes, purge, message_delete, power_cut});
  // Under sanitizers there are too few seeds for all paths.
  if (failures == 0 && search.last - search.first >= 49) search.check_reached(paths);
}

/// A server with cold messages, and a second one on a copy of its store, which purges them.
class copied_server {
public:
  copied_server(caf::actor_system& system, uint64_t seed) : world(system, seed, 1) {
    for (int twice = 0; twice < 2; ++twice)
      add_jetstream_servers(world, {});
    cold_ = simulated_cold_store::attach(world);
    world.hosts[1].sizes = world.hosts[0].sizes;
    world.start(0);
    insist(0, [this] {
      return client_.create_stream(
          "log", R"(,"duplicate_window":100000000,"metadata":{"troupe.cold_after":"0s"})");
    });
    for (size_t count = 0; count < messages; ++count)
      insist(0, [this] { return client_.publish(log_, "log.a", 1); });
    world.run_until(world.time + 3 * hour() + world.up_to(hour()));
    world.cut_power(0);
    put_store_back(world, 1, copy_store(world, 0));
  }

  nanos hour() const { return world.hosts[0].sizes.cold.hour; }
  size_t objects() const {
    return static_cast<size_t>(std::ranges::count_if(
        cold_->objects, [](const auto& one) { return one.first.ends_with(".seg"); }));
  }
  void purge_in_copy() {
    world.start(1);
    insist(1, [this] {
      client_.purge(log_, messages);
      return log_.removals.back().span.ended != not_yet;
    });
  }
  size_t read_original() {
    insist(0, [this] { return client_.read_all(log_); });
    return log_.remaining.size();
  }

  static constexpr size_t messages = 30;
  cluster_simulation world;

private:
  void insist(size_t node, const std::function<bool()>& step) {
    bool is_done = false;
    client_.connection.start([&] {
      client_.connection.stick_to(node);
      for (int left = 20; left > 0 && !(is_done = step()); --left)
        client_.connection.sleep(100ms);
    });
    world.run_until([this] { return !client_.connection.is_busy(); }, nanos::max());
    REQUIRE(is_done);
  }

  std::shared_ptr<simulated_cold_store> cold_;
  client_commons commons_{world};
  jetstream_client client_{commons_, 0, 1s, false};
  stream_history log_{.name = "log"};
};

} // namespace

TEST_CASE("simulated JetStream deletes no cold object while a copy of its store runs", "[cold]") {
  actor_fixture actors;
  for (uint64_t seed = 1; seed <= TROUPE_SIM_SEEDS / 20; ++seed) {
    CAPTURE(seed);
    copied_server both(actors.sys, seed);
    cluster_simulation& world = both.world;
    const size_t objects = both.objects();
    REQUIRE(objects > 0);
    // Without the original, the copy is its successor.
    const bool has_original = seed % 4 != 0;
    if (has_original) world.after(world.up_to(2 * both.hour()), [&world] { world.start(0); });
    both.purge_in_copy();
    world.run_until(world.time + 12 * both.hour());
    CHECK(both.objects() == (has_original ? objects : 0));
    if (has_original) CHECK(both.read_original() == copied_server::messages);
    CHECK(world.fault == "");
  }
}

TEST_CASE("simulated JetStream with cold storage on one node", "[cold][thorough]") {
  search_cold_seeds({}, TROUPE_SIM_SEEDS / 2, {rare_path::crash_in_disk_call});
}

TEST_CASE("simulated JetStream with cold storage on three nodes", "[cold][thorough]") {
  using enum rare_path;
  search_cold_seeds({.nodes = 3, .jetstream_nodes = 3, .replicas = 3}, TROUPE_SIM_SEEDS / 4,
                    {failover, transfer, repair, copied_cold_part, adopted_draft});
}

TEST_CASE("simulated JetStream with cold storage and damaged files", "[cold][thorough]") {
  using enum rare_path;
  search_cold_seeds(
      {.nodes = 3,
       .jetstream_nodes = 3,
       .replicas = 3,
       .faults = {flipped_stream, cut_stream, rotten_segment, partition, kill, power_cut}},
      TROUPE_SIM_SEEDS / 4, {repair, damaged_cold_log, copied_cold_part});
}

TEST_CASE("simulated JetStream with cold storage while it scales", "[cold][thorough]") {
  using enum rare_path;
  search_cold_seeds(
      {.nodes = 4, .jetstream_nodes = 4, .replicas = 3, .changes = member_changes::through_one},
      TROUPE_SIM_SEEDS / 4, {new_group, ended_group, replaced_peer, copied_cold_part});
}

} // namespace troupe::test
