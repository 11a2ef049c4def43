// A stream gains or loses its group while the disk of its server hangs or fails: its clients get
// answers, and the scaling ends later with all confirmed messages.

#include <deque>
#include <format>
#include <functional>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class faulty_scaling {
public:
  /// Makes a stream with five messages and a consumer.
  faulty_scaling(caf::actor_system& system, uint64_t seed, unsigned replicas)
      : world(system, seed, 2) {
    world.on_log = [this](size_t node, config::log_level, std::string_view text) {
      log_.append(text).append("\n");
      on_log(node, text);
    };
    world.on_fatal = [](size_t, const std::string&) {}; // the test restarts the server
    add_jetstream_servers(world, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      world.hosts[node].sizes.segment_bytes = 64 << 10;
      world.start(node);
    }
    await_settled(world, 20s, shape_);
    operate([&] {
      bool ok = operator_.create_stream(stream_.name, config_text(replicas))
                && operator_.create_consumer(stream_);
      for (int n = 0; n < 5; ++n)
        ok = ok && operator_.publish(stream_, "log.a", 3);
      const std::string info = ask("STREAM.INFO.log");
      const size_t digit = info.find_first_of("0123456789", info.find("\"leader\":"));
      if (digit != info.npos) holder = static_cast<size_t>(info[digit] - '0');
      return ok && digit != info.npos;
    });
    await_settled(world, 20s, shape_);
  }

  ~faulty_scaling() {
    for (size_t node = 0; node < shape_.nodes; ++node)
      world.kill(node);
    world.shut_down();
  }

  /// Orders the scaling. A fault may take the answer.
  void scale(unsigned replicas) {
    operate([&] {
      operator_.update_stream(stream_.name, config_text(replicas));
      return true;
    });
  }

  /// Repeats the order, and returns the stream's messages after the scaling.
  size_t finish(unsigned replicas) {
    await_settled(world, 30s, shape_);
    operate([&] {
      if (!operator_.update_stream(stream_.name, config_text(replicas))) return false;
      const auto is_done = [](const std::string& info) {
        return info.find("\"leader\"") != info.npos && info.find("desired") == info.npos;
      };
      while (world.fault.empty() && !is_done(ask("STREAM.INFO.log")))
        operator_.connection.sleep(100ms);
      return ask("CONSUMER.NAMES.log").find(R"("total":1)") != std::string::npos
             && operator_.publish(stream_, "log.a", 3) && operator_.read_all(stream_);
    });
    return stream_.remaining.size() - 1;
  }

  simulated_connection& add_client(size_t node) {
    clients_.emplace_back(commons_, clients_.size() + 1, 60s, false).connection.stick_to(node);
    return clients_.back().connection;
  }
  bool has_logged(std::string_view part) const { return log_.find(part) != std::string::npos; }

  cluster_simulation world;
  size_t holder = 0;
  std::function<void(size_t node, std::string_view text)> on_log = [](size_t, std::string_view) {};

private:
  static std::string config_text(unsigned replicas) {
    return std::format(R"(,"num_replicas":{})", replicas);
  }

  std::string ask(const std::string& call) {
    operator_.connection.send("$JS.API." + call, {});
    return operator_.connection.receive().value_or(received_message{}).body;
  }

  void operate(const std::function<bool()>& call) {
    if (!world.fault.empty()) return; // the last call may still wait
    operator_.connection.start([this, call] {
      if (!call()) world.fail("a request has failed");
    });
    await_condition(world, 60s, [this] { return !operator_.connection.is_busy(); }, "an answer");
  }

  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  client_commons commons_{world};
  jetstream_client operator_{commons_, 0, 3s, false};
  std::deque<jetstream_client> clients_;
  stream_history stream_{.name = "log"};
  std::string log_;
};

} // namespace

TEST_CASE("simulated JetStream: a disk that hangs in a scaling leaves no client without an answer",
          "[jetstream][members]") {
  constexpr size_t count = 80, ack_bytes = 256 << 10; // a pause keeps 16 MiB
  actor_fixture actors;
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    INFO("seed " << seed);
    faulty_scaling run(actors.sys, seed, 1);
    unsigned& hangs = run.world.hosts[run.holder].disk_hangs;
    run.on_log = [&](size_t, std::string_view text) {
      if (text.find("'B > log' begins a group") != text.npos) hangs = 1;
    };
    run.scale(3);
    await_condition(run.world, 10s, [&] { return hangs > 0; }, "the new group");
    size_t refused_acks = 0, failed_publishes = 0;
    simulated_connection& client = run.add_client((run.holder + seed % 2) % 3);
    client.start([&] {
      for (size_t n = 0; n < count; ++n) {
        client.send("log.a", "x");
        client.watch_answer([&](const received_message& m) {
          failed_publishes += m.body.find("error") != m.body.npos ? 1 : 0;
        });
        client.send("$JS.ACK.log.worker.1.1.1.0.0", "+TERM " + std::string(ack_bytes, 'x'));
        client.watch_answer(
            [&](const received_message& m) { refused_acks += m.is_status ? 1 : 0; });
        client.sleep(50ms);
      }
    });
    run.world.run_until(run.world.time + 20s);
    CHECK(refused_acks == count - (16 << 20) / ack_bytes);
    run.world.run_until(run.world.time + 15s);
    CHECK(run.has_logged("is still changing its replicas, and its clients stop waiting"));
    CHECK(run.has_logged("has dropped 0 messages and 80 acks during a change of its replicas"));
    CHECK(refused_acks == count);
    CHECK(failed_publishes == count);
    run.on_log = [](size_t, std::string_view) {};
    hangs = 0;
    CHECK(run.finish(3) == 5);
    CHECK(run.world.fault == "");
  }
}

TEST_CASE("simulated JetStream: a scaling outlasts failed syncs and a power cut",
          "[jetstream][members]") {
  actor_fixture actors;
  for (const auto& [from, to] : {std::pair{1U, 3U}, {3U, 1U}}) {
    bool has_met_regrouping = false;
    for (uint64_t call = 0; call < 60; call += 3) {
      INFO(from << " to " << to << " replicas, from call " << call);
      faulty_scaling run(actors.sys, call + 1, from);
      auto& files = run.world.hosts[run.holder].disk.files();
      files.fail_sync_after = files.calls() + call;
      run.scale(to);
      run.world.run_until(run.world.time + 3s);
      has_met_regrouping |= run.has_logged("is not as the cluster's catalog has it");
      run.world.cut_power(run.holder);
      files.fail_sync_after = UINT64_MAX;
      run.world.start(run.holder);
      CHECK(run.finish(to) == 5);
      CHECK(run.world.fault == "");
    }
    CHECK(has_met_regrouping);
  }
}

} // namespace troupe::test
