// One node's clock steps by days among restarts, pauses and step-downs: no message expires early or
// gets a wrong time, no id is forgotten, and no other node is accused.

#include <format>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/replica_checker.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class wrong_clock_run {
public:
  /// The first `wrong_nodes` share the wrong clock.
  wrong_clock_run(caf::actor_system& system, uint64_t seed, size_t wrong_nodes, bool is_logged)
      : world_(system, seed, 2), wrong_nodes_(wrong_nodes) {
    world_.is_logged = is_logged;
    world_.on_log = [this](size_t node, config::log_level, std::string_view text) {
      if (wrong_nodes_ == 1 && node != 0 && text.find("server's clock is") != text.npos)
        world_.fail(host_of_node(node) + " takes its clock for wrong");
    };
    add_jetstream_servers(world_, shape_);
    world_.configs[0] += "\nserver_tags: [wrong]\n";
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.start(node);
    client_.connection.stick_to(0);
  }

  std::string run() {
    settle();
    operate([this] {
      const std::string ages = R"(,"max_age":3600000000000,"duplicate_window":3600000000000,)";
      client_.create_stream("one", ages + R"("placement":{"tags":["wrong"]})");
      client_.create_stream("three", ages + R"("num_replicas":3)");
    });
    for (int round = 1; round <= 5 && world_.fault.empty(); ++round) {
      if (round > 1) strike();
      operate([this, round] {
        check("one", round);
        check("three", round);
        client_.step_down(replicated_);
      });
      settle();
    }
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return world_.fault;
  }

private:
  void settle() {
    for (const nanos until = world_.time + 20s;
         world_.time < until && !check_health(world_, shape_).empty();)
      world_.run_until(world_.time + 100ms);
    world_.run_until(world_.time + 2s);
  }

  void operate(std::function<void()> program) {
    client_.connection.start(std::move(program));
    world_.run_until([this] { return !client_.connection.is_busy(); }, nanos::max());
  }

  void strike() {
    const nanos offset = (48h + world_.up_to(48h)) * (world_.below(2) == 0 ? 1 : -1);
    for (size_t node = 0; node < wrong_nodes_; ++node)
      world_.hosts[node].wall_offset = offset;
    const uint64_t restarted = world_.below(2) == 0 ? 0 : world_.below(8); // a bit for each node
    if (restarted == 0) {
      simulated_process& paused = world_.servers[world_.below(shape_.nodes)]->process;
      paused.pause();
      world_.run_until(world_.time + world_.up_to(6s));
      paused.resume();
    }
    for (size_t node = 0; node < shape_.nodes; ++node)
      if ((restarted >> node & 1U) != 0) world_.kill(node);
    for (size_t node = 0; node < shape_.nodes; ++node)
      if (!world_.servers[node]) world_.start(node);
  }

  std::string ask(const std::string& subject, std::string_view wanted, int id = 0) {
    for (int tries = 0; tries < 200; ++tries, client_.connection.sleep(tries * 1ms)) {
      client_.connection.send(
          subject, "", id != 0 ? std::format("NATS/1.0\r\nNats-Msg-Id: {}\r\n\r\n", id) : "");
      const auto answer = client_.connection.receive();
      if (answer && answer->body.find(wanted) != std::string::npos
          && answer->body.find("\"error\"") == std::string::npos)
        return answer->body;
    }
    return "no answer";
  }

  void check(const std::string& stream, int round) {
    ask(stream + ".a", "\"seq\"", round);
    ask(stream + ".a", "\"seq\"", 1);
    const std::string info = ask("$JS.API.STREAM.INFO." + stream, "\"leader\"");
    for (const std::string& part :
         {std::format(R"("messages":{},)", round), std::format(R"("last_seq":{},)", round),
          std::string(R"("last_ts":"2027-01-15T08:0)")})
      if (info.find(part) == info.npos) world_.fail(std::format("no {} in {}", part, info));
  }

  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  cluster_simulation world_;
  const size_t wrong_nodes_;
  client_commons commons_{world_};
  jetstream_client client_{commons_, 0, 3s, false};
  stream_history replicated_{.name = "three"};
};

} // namespace

TEST_CASE("simulated JetStream: one wrong clock does no harm", "[jetstream][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 4);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(wrong_clock_run(actors.sys, seed, 1, search.only != 0).run() == "");
  }
}

TEST_CASE("simulated JetStream: the wrong clock of a majority is followed", "[jetstream]") {
  actor_fixture actors;
  CHECK(wrong_clock_run(actors.sys, 1, 2, false).run() != "");
}

} // namespace troupe::test
