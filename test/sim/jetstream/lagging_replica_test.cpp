// What a replica puts off while all nodes are up must cost no confirmed message and no fresh get.
#include <algorithm>
#include <functional>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/catch.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/old_stores.hpp"
#include "test/sim/jetstream/replica_checker.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// A stream on three nodes with the longest delays. The client is at `follower`.
class lagging_trio {
public:
  lagging_trio(uint64_t seed, const std::string& more) : world(actors_.sys, seed, 1) {
    world.on_log = [this](size_t node, config::log_level, std::string_view text) {
      if (text.find("new stream leader") != text.npos) leader_ = node;
    };
    add_jetstream_servers(world, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      world.hosts[node].sizes = {};
      world.hosts[node].sizes.spare_step_bytes = 4096;
      world.hosts[node].sizes.log_part_bytes = 64 << 10;
      world.hosts[node].sizes.deferral.delay_per_writer = 1s;
      world.start(node);
    }
    settle();
    call([&] { return client_.create_stream("log", R"(,"num_replicas":3)" + more); });
    settle();
    leader = leader_;
    follower = (leader + 1) % 3;
    third = (leader + 2) % 3;
    use(follower);
  }
  ~lagging_trio() {
    for (size_t node = 0; node < shape_.nodes; ++node)
      world.kill(node);
    world.shut_down();
    CHECK(world.fault == "");
  }

  void run(nanos time) { world.run_until(world.time + time); }
  void settle() {
    const nanos until = world.time + 60s;
    while (!check_health(world, shape_).empty() && world.time < until)
      run(50ms);
    run(3s);
  }
  void use(size_t node) {
    client_.connection.stick_to(node);
    client_.connection.reconnect();
  }
  /// Repeats the request until it gets an answer without an error, and returns its body.
  std::string ask(const std::string& subject, const std::string& body) {
    std::optional<received_message> answer;
    call([&] {
      client_.connection.send(subject, body);
      answer = client_.connection.receive();
      return answer && answer->body.find("\"error\"") == std::string::npos;
    });
    return answer ? answer->body : "";
  }

private:
  void call(const std::function<bool()>& request) {
    const nanos until = world.time + 30s;
    for (bool is_done = false; !is_done && world.time < until;) {
      client_.connection.start([&] { is_done = request(); });
      world.run_until([this] { return !client_.connection.is_busy(); }, nanos::max());
      if (!is_done) run(100ms);
    }
    CHECK(world.time < until);
  }

  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  actor_fixture actors_;
  size_t leader_ = 0;

public:
  cluster_simulation world;
  size_t leader = 0, follower = 0, third = 0;

private:
  client_commons commons_{world};
  jetstream_client client_{commons_, 0, 2s, false};
};

} // namespace

TEST_CASE("simulated JetStream: a fork quarantines entries that a running voter had missed",
          "[jetstream]") {
  lagging_trio trio(GENERATE(1U, 2U, 3U, 4U), "");
  cluster_simulation& world = trio.world;
  const store_copy old = copy_store(world, trio.leader);
  store_copy lagging = copy_store(world, trio.third);
  lagging[peers_path].clear();
  world.part(trio.leader, trio.third, false); // to the follower, both are up
  trio.run(3s);
  trio.ask("log.a", "the confirmed message");
  trio.run(5s);
  world.cut_power(trio.follower);
  put_store_back(world, trio.leader, old);
  put_store_back(world, trio.third, lagging);
  world.heal();
  world.start(trio.leader);
  world.start(trio.third);
  trio.use(trio.third);
  trio.ask("log.a", "another history");
  world.start(trio.follower);
  trio.settle();
  CHECK(std::ranges::any_of(copy_store(world, trio.follower), [](const auto& file) {
    return file.first.find("/quarantine/") != std::string::npos
           && file.second.find("the confirmed message") != std::string::npos;
  }));
}

TEST_CASE("simulated JetStream: a follower without a leader gets the newest message",
          "[jetstream]") {
  lagging_trio trio(1, R"(,"allow_direct":true)");
  for (const char* body : {"first", "second", "newest"}) {
    trio.ask("log.a", body);
    trio.run(40ms);
  }
  trio.world.kill(trio.leader);
  trio.world.kill(trio.third);
  CHECK(trio.ask("$JS.API.DIRECT.GET.log", R"({"last_by_subj":"log.a"})") == "newest");
}

} // namespace troupe::test
