// Changes of leader without any other fault: no publish fails, or is lost, doubled or reordered.

#include <deque>
#include <format>
#include <string>
#include <vector>

#include "actors/jetstream/replica/replica_rules.hpp"
#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/history_checker.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/regions.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

const jetstream_shape one_cluster{.nodes = 4, .jetstream_nodes = 3, .replicas = 3};
const jetstream_shape hub_and_leaf{
    .nodes = 6, .jetstream_nodes = 6, .replicas = 3, .regions = 2, .has_leaf_region = true};

class handover_run {
public:
  /// Without `holds` the publishers are at a hub and the stream is in its leaf cluster, so no
  /// server repeats a publish. The leader then only steps down.
  handover_run(caf::actor_system& system, uint64_t seed, bool holds, bool is_logged)
      : holds_(holds), world_(system, seed, 2) {
    world_.is_logged = is_logged;
    add_jetstream_servers(world_, shape_);
    world_.distance = {}; // a leader refuses the publishes that a distant hub brings too late
    for (size_t node = 0; node < shape_.nodes; ++node) {
      world_.start(node);
      publishers_.emplace_back(commons_, node, 3s, false).connection.stick_to(node);
    }
  }

  std::string run() {
    settle();
    const std::string config = std::format(
        R"(,"num_replicas":3{})",
        holds_ ? "" : std::format(R"(,"placement":{{"cluster":"{}"}})", region_name(1)));
    operate([&] { return operator_.create_stream(stream_.name, config); });
    if (!holds_) settle();
    for (int round = 0; round < 3 && world_.fault.empty(); ++round)
      hand_over(holds_ ? world_.below(2 * shape_.jetstream_nodes) : shape_.nodes);
    operate([this] { return operator_.read_all(stream_); });
    check_order();
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return world_.fault;
  }

private:
  void await(const std::function<bool()>& condition, const std::string& what) {
    await_condition(world_, 20s, condition, what);
  }

  void settle() { await_settled(world_, 20s, shape_); }

  void operate(const std::function<bool()>& call) {
    operator_.connection.start([&] {
      if (!call()) world_.fail("a request has failed");
    });
    await([this] { return !operator_.connection.is_busy(); }, "an answer");
  }

  /// Sends without waiting for the PubAcks, but for the last one.
  void publish(size_t node) {
    const size_t count = 40;
    sent_ += count;
    publishers_[node].publish_run(stream_, std::format("log.{}", node), count, 6ms);
  }

  /// Restarts that node; if there is none, the leader steps down.
  void hand_over(size_t restarted) {
    for (size_t node = 0; node < (holds_ ? shape_.nodes : jetstream_shape::region_size); ++node)
      if (node != restarted || node >= shape_.jetstream_nodes)
        publishers_[node].connection.start([this, node] { publish(node); });
    world_.run_until(world_.time + 10ms + world_.up_to(30ms));
    const bool restarts = restarted < shape_.jetstream_nodes;
    if (restarts && world_.below(2) == 0) {
      world_.kill(restarted);
    } else if (restarts) {
      world_.servers[restarted]->finish_streams();
      await([&] { return world_.servers[restarted]->streams.is_finished(); }, "a stop");
      world_.stop(restarted);
    } else {
      operate([this] { return operator_.step_down(stream_); });
    }
    for (const jetstream_client& one : publishers_)
      await([&one] { return !one.connection.is_busy(); }, "a publisher");
    if (restarts) world_.start(restarted);
    settle();
  }

  void check_order() {
    for (const auto& [body, write] : stream_.writes)
      if (!write.was_answered) return world_.fail("a publish has failed: " + body.substr(0, 8));
    world_.fail(check_history(stream_));
    if (stream_.remaining.size() != sent_) world_.fail("publishes are missing or doubled");
  }

  const bool holds_;
  const jetstream_shape shape_ = holds_ ? one_cluster : hub_and_leaf;
  cluster_simulation world_;
  client_commons commons_{world_};
  std::deque<jetstream_client> publishers_;
  jetstream_client operator_{commons_, 4, 3s, false};
  stream_history stream_{.name = "log"};
  size_t sent_ = 0;
};

} // namespace

TEST_CASE("simulated JetStream: a handover keeps each publish and its order",
          "[jetstream][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 4);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(handover_run(actors.sys, seed, seed % 4 != 0, search.only != 0).run() == "");
  }
}

TEST_CASE("simulated JetStream: a handover without its relay loses publishes", "[jetstream]") {
  actor_fixture actors;
  jetstream::rules_in_force.relays_messages = false;
  std::string found;
  for (uint64_t seed = 1; seed <= 10 && found.empty(); ++seed)
    found = handover_run(actors.sys, seed, false, false).run();
  jetstream::rules_in_force = {};
  CHECK(found != "");
}

} // namespace troupe::test
