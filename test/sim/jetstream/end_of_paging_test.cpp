// An update ends the paging of a busy stream, whose files take a while to open again: the update
// takes effect, and no publish fails, or is lost, doubled or overtaken.

#include <format>
#include <functional>
#include <string>
#include <string_view>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/history_checker.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/seed_search.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class end_of_paging_run {
public:
  end_of_paging_run(caf::actor_system& system, uint64_t seed, unsigned nodes, bool is_logged,
                    unsigned replicas = 0)
      : shape_{
            .nodes = nodes, .jetstream_nodes = nodes, .replicas = replicas > 0 ? replicas : nodes},
        world_(system, seed, 2) {
    world_.is_logged = is_logged;
    world_.on_log = [this](size_t node, config::log_level, std::string_view text) {
      if (text.find("new stream leader") != text.npos) ++world_.stream_leaders[stream_.name];
      if (text.find("to reopen its files for an update") != text.npos) ++handovers_;
      if (text.find("reads its whole index") == text.npos) return;
      ++reopenings_;
      on_reopening_(node);
    };
    add_jetstream_servers(world_, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      world_.hosts[node].sizes.withholds_page = [this] { return world_.below(8) == 0; };
      world_.start(node);
    }
    publisher_.connection.stick_to(0);
    settle();
    operate([this] {
      return operator_.create_stream(stream_.name, replicas_text())
             && operator_.create_consumer(stream_);
    });
    settle();
  }

  std::string run_with_publishes_and_acks() {
    constexpr size_t count = 200;
    on_reopening_ = [this](size_t node) {
      if (shape_.nodes > 1 && (reopenings_ == shape_.nodes) != (handovers_ > 0))
        world_.fail("the leader has to reopen last, after its handover");
      delay_next_job(node);
    };
    publisher_.connection.start([this] { publisher_.publish_run(stream_, "log.a", count, 20ms); });
    worker_.connection.start([this] { keep_working(); });
    world_.run_until(world_.time + 100ms);
    operate([this] { return end_paging() || shape_.nodes > 1; }); // the answer may time out
    await([this] { return reopenings_ >= shape_.nodes; }, "the reopening");
    is_working_ = false;
    await([this] { return !publisher_.connection.is_busy() && !worker_.connection.is_busy(); },
          "the clients");
    settle();
    operate([this] { return is_updated() && operator_.read_all(stream_); });
    for (const auto& [body, write] : stream_.writes)
      if (!write.was_answered) world_.fail("a publish has failed: " + body.substr(0, 8));
    world_.fail(check_history(stream_));
    if (stream_.remaining.size() != count) world_.fail("publishes are missing or doubled");
    return end();
  }

  std::string run_with_followers_that_cannot_reopen() {
    on_reopening_ = [this](size_t node) {
      world_.hosts[node].disk.files().fails_reads = true;
      if (reopenings_ == shape_.nodes)
        for (simulated_host& host : world_.hosts)
          host.disk.files().fails_reads = false;
    };
    operate([this] { return operator_.publish(stream_, "log.a", 1); });
    operate([this] {
      operator_.connection.send("$JS.API.STREAM.UPDATE.log",
                                R"({"name":"log","subjects":["log.*"])" + update_text() + '}');
      const auto response = operator_.connection.receive();
      return response && response->body.find("the change is recorded") != std::string::npos;
    });
    operate([this] { return operator_.publish(stream_, "log.a", 1) && !is_updated(); });
    await([this] { return reopenings_ >= shape_.nodes; }, "the leader's reopening");
    settle();
    operate([this] { return is_updated(); });
    return end();
  }

  std::string run_with_step_down_while_followers_reopen() {
    on_reopening_ = [this](size_t node) { ++world_.hosts[node].disk_hangs; };
    publisher_.connection.start([this] { publisher_.update_stream(stream_.name, update_text()); });
    await([this] { return reopenings_ == 2; }, "the followers' reopening");
    on_reopening_ = [](size_t) {};
    operate([this] {
      operator_.connection.sleep(100ms); // for their next answers to the leader
      operator_.connection.send("$JS.API.STREAM.INFO.log", "");
      const auto info = operator_.connection.receive();
      if (!info || !info->body.contains(R"("current":false)")
          || info->body.contains(R"("current":true)"))
        world_.fail("a follower without files is current: " + (info ? info->body : ""));
      operator_.connection.send("$JS.API.STREAM.LEADER.STEPDOWN.log", "");
      const auto answer = operator_.connection.receive();
      return answer && answer->body.contains("no replacement peer");
    });
    for (simulated_host& host : world_.hosts)
      host.disk_hangs = 0;
    await([this] { return reopenings_ >= shape_.nodes && !publisher_.connection.is_busy(); },
          "the leader's reopening");
    settle();
    operate([this] { return is_updated(); });
    return end();
  }

  /// The publishes are more than the stream takes from its backlog in one turn.
  std::string run_with_request_behind_publishes() {
    on_reopening_ = [this](size_t node) { delay_next_job(node); };
    operate([this] {
      if (!end_paging()) return false;
      for (int n = 0; n < 3000; ++n)
        operator_.connection.send("log.a", "x");
      operator_.connection.send("$JS.API.STREAM.INFO.log", "");
      const auto info = operator_.connection.receive();
      return info && info->body.find(R"("last_seq":3000,)") != std::string::npos;
    });
    return end();
  }

  /// The publisher's own server repeats its message, and gives up unless the stream answers probes.
  std::string run_with_long_hold(nanos& took) {
    const size_t node = begin_reopening(30s);
    const nanos began = world_.time;
    publisher_.connection.stick_to((node + 1) % shape_.nodes);
    publisher_.connection.start([this] {
      const nanos patient_until = world_.time + 39s; // a few delays are eight times as long
      if (!publisher_.publish(stream_, "log.a", 1) && world_.time < patient_until)
        world_.fail("the publish has failed");
    });
    await([this] { return !publisher_.connection.is_busy(); }, "the PubAck");
    took = world_.time - began;
    return end();
  }

  std::string run_with_scale_up_during_hold() {
    // Also eight times as long, it stays within the 15 s for which the sender holds the message.
    publisher_.connection.stick_to((begin_reopening(1800ms) + 1) % shape_.nodes);
    publisher_.connection.start([this] {
      publisher_.connection.send("log.a", "x");
      const auto ack = publisher_.connection.receive();
      if (!ack || ack->body.find(R"("seq":1)") == std::string::npos)
        world_.fail("the publish has failed: " + (ack ? ack->body : "no answer"));
    });
    operate([this] {
      operator_.connection.sleep(30ms);
      operator_.update_stream(stream_.name, R"(,"num_replicas":3,"allow_rollup_hdrs":true)");
      return true; // the answer may time out
    });
    await([this] { return !publisher_.connection.is_busy(); }, "the PubAck");
    world_.run_until(world_.time + 10s);
    operate([this] {
      operator_.connection.send("$JS.API.STREAM.INFO.log", "");
      const auto info = operator_.connection.receive();
      return info && info->body.find(R"("num_replicas":3)") != std::string::npos
             && info->body.find(R"("last_seq":1,)") != std::string::npos;
    });
    return end();
  }

  std::string run_with_deletion_during_hold() {
    begin_reopening(4s);
    publisher_.connection.start([this] {
      publisher_.connection.send("log.a", "x");
      const auto answer = publisher_.connection.receive();
      if (!answer || answer->body.find("stream not found") == std::string::npos)
        world_.fail("the publish is not refused");
    });
    operate([this] {
      operator_.connection.sleep(30ms);
      operator_.connection.send("$JS.API.STREAM.DELETE.log", "");
      return operator_.connection.receive().has_value();
    });
    await([this] { return !publisher_.connection.is_busy(); }, "the refusal");
    return end();
  }

private:
  std::string replicas_text() const {
    return std::format(R"(,"num_replicas":{})", shape_.replicas);
  }

  std::string update_text() const { return replicas_text() + R"(,"allow_rollup_hdrs":true)"; }
  bool end_paging() { return operator_.update_stream(stream_.name, update_text()); }

  bool is_updated() {
    operator_.connection.send("$JS.API.STREAM.INFO.log", "");
    const auto info = operator_.connection.receive();
    return info && info->body.find(R"("allow_rollup_hdrs":true)") != std::string::npos;
  }

  /// Returns the node of the only replica, which is reopening for about so long.
  size_t begin_reopening(nanos duration) {
    size_t at = 0;
    on_reopening_ = [&](size_t node) { delay_next_job(at = node, duration); };
    operate([this] { return end_paging(); });
    await([this] { return reopenings_ > 0; }, "the reopening");
    on_reopening_ = [](size_t) {};
    return at;
  }

  void delay_next_job(size_t node, nanos longest = 1s) {
    simulated_host& host = world_.hosts[node];
    host.disk_delay = longest;
    world_.after(1ns, [&host] { host.disk_delay = simulated_host::usual_disk_delay; });
  }

  /// Sends acks faster than they are committed.
  void keep_working() {
    worker_.connection.send("$JS.API.CONSUMER.MSG.NEXT.log.worker", "1");
    const auto job = worker_.connection.receive();
    if (!job || job->is_status) return world_.fail("the worker has got no message");
    for (; is_working_; worker_.connection.sleep(2ms))
      worker_.connection.send(job->reply, "+WPI");
  }

  void await(const std::function<bool()>& condition, const std::string& what) {
    await_condition(world_, 70s, condition, what);
  }

  void settle() { await_settled(world_, 70s, shape_); }

  void operate(const std::function<bool()>& call) {
    operator_.connection.start([this, call] {
      if (!call()) world_.fail("a request has failed");
    });
    await([this] { return !operator_.connection.is_busy(); }, "an answer");
  }

  std::string end() {
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return world_.fault;
  }

  const jetstream_shape shape_;
  cluster_simulation world_;
  client_commons commons_{world_};
  // The simulation makes some delays eight times as long.
  jetstream_client publisher_{commons_, 0, 40s, false}, operator_{commons_, 1, 40s, false};
  jetstream_client worker_{commons_, 2, 3s, false};
  stream_history stream_{.name = "log"};
  std::function<void(size_t node)> on_reopening_;
  size_t reopenings_ = 0, handovers_ = 0;
  bool is_working_ = true;
};

} // namespace

TEST_CASE("simulated JetStream: the end of paging keeps each publish and its order",
          "[jetstream][paging][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", 6);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    end_of_paging_run run(actors.sys, seed, seed % 3 == 0 ? 1U : 3U, search.only != 0);
    CHECK(run.run_with_publishes_and_acks() == "");
  }
}

TEST_CASE("simulated JetStream: a leader ends paging itself if no follower gets ready",
          "[jetstream][paging]") {
  actor_fixture actors;
  CHECK(end_of_paging_run(actors.sys, 1, 3, false).run_with_followers_that_cannot_reopen() == "");
}

TEST_CASE("simulated JetStream: a follower that reopens its files is not current, and gets no lead",
          "[jetstream][paging]") {
  actor_fixture actors;
  CHECK(end_of_paging_run(actors.sys, 1, 3, false).run_with_step_down_while_followers_reopen()
        == "");
}

TEST_CASE("simulated JetStream: no request overtakes the publishes that the end of paging delays",
          "[jetstream][paging]") {
  actor_fixture actors;
  CHECK(end_of_paging_run(actors.sys, 1, 1, false).run_with_request_behind_publishes() == "");
}

TEST_CASE("simulated JetStream: a publish from another node outlasts a long end of paging",
          "[jetstream][paging]") {
  actor_fixture actors;
  nanos took{};
  for (uint64_t seed = 1; took < 20s || took > 35s; seed += 2) {
    REQUIRE(seed < 60);
    REQUIRE(end_of_paging_run(actors.sys, seed, 3, false, 1).run_with_long_hold(took) == "");
  }
}

TEST_CASE("simulated JetStream: a scale-up takes the publishes that the end of paging delays",
          "[jetstream][paging]") {
  actor_fixture actors;
  for (const uint64_t seed : {1U, 3U, 5U})
    CHECK(end_of_paging_run(actors.sys, seed, 3, false, 1).run_with_scale_up_during_hold() == "");
}

TEST_CASE("simulated JetStream: a deletion refuses the publishes that the end of paging delays",
          "[jetstream][paging]") {
  actor_fixture actors;
  CHECK(end_of_paging_run(actors.sys, 1, 1, false).run_with_deletion_during_hold() == "");
}

} // namespace troupe::test
