// A busy stream scales from one replica to three and back, without any fault: no publish fails, no
// ack is lost, and no pull ends.

#include <deque>
#include <format>
#include <set>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class scaling_run {
public:
  scaling_run(caf::actor_system& system, uint64_t seed, bool is_logged)
      : storage_(seed % 2 == 0 ? "memory" : "file"), world_(system, seed, 2) {
    world_.is_logged = is_logged;
    world_.on_log = [this](size_t, config::log_level level, std::string_view text) {
      if (level >= config::log_level::warn && text.find(" > log'") != text.npos)
        world_.fail("a server has logged: " + std::string(text));
    };
    add_jetstream_servers(world_, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      // A scale-down checks ten segments a second.
      world_.hosts[node].sizes.segment_bytes = 64 << 10;
      world_.start(node);
      workers_.emplace_back(commons_, node, 60s, false).connection.stick_to(node);
    }
  }

  std::string run() {
    await_settled(world_, 20s, shape_);
    operate([this] {
      return operator_.create_stream(stream_.name, config_text(1)) && create_consumer("worker", "a")
             && create_consumer("idler", "b");
    });
    await_settled(world_, 20s, shape_);
    publisher_.connection.start([this] { publish(); });
    idler_.connection.start([this] { wait_for_one_message(); });
    for (jetstream_client& one : workers_)
      one.connection.start([this, &one] { work(one.connection); });
    for (const unsigned replicas : {3U, 1U, 3U, 1U})
      scale(replicas);
    is_publishing_ = false;
    await([this] { return !publisher_.connection.is_busy(); }, "the publisher");
    await([this] { return acked_.size() == stream_.writes.size(); }, "the acks");
    check();
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return world_.fault;
  }

private:
  std::string config_text(unsigned replicas) const {
    return std::format(R"(,"num_replicas":{},"storage":"{}")", replicas, storage_);
  }

  std::string ask(const std::string& call, const std::string& body = {}) {
    operator_.connection.send("$JS.API." + call, body);
    return operator_.connection.receive().value_or(received_message{}).body;
  }

  /// A lost ack would not bring its message back within the run.
  bool create_consumer(const std::string& name, const std::string& subject) {
    const std::string config =
        std::format(R"({{"stream_name":"log","config":{{"durable_name":"{}","ack_wait":{},)"
                    R"("ack_policy":"explicit","filter_subject":"log.{}"}}}})",
                    name, nanos(1h).count(), subject);
    return ask("CONSUMER.CREATE.log." + name, config).find("num_pending") != std::string::npos;
  }

  void publish() {
    while (is_publishing_)
      publisher_.publish_run(stream_, "log.a", 8, 4ms);
  }

  void work(simulated_connection& worker) {
    for (;;) {
      worker.send("$JS.API.CONSUMER.MSG.NEXT.log.worker", "1");
      const auto job = worker.receive();
      if (is_over_) return;
      if (!job || job->is_status) return world_.fail("a pull has ended");
      worker.send(job->reply, "+ACK");
      if (!worker.receive()) return world_.fail("an ack is not confirmed");
      if (!acked_.insert(job->body).second) return world_.fail("a job has come twice");
    }
  }

  void wait_for_one_message() {
    idler_.connection.send("$JS.API.CONSUMER.MSG.NEXT.log.idler", "1");
    const auto got = idler_.connection.receive();
    if (!got || got->is_status) world_.fail("the waiting pull has ended");
  }

  /// The next change may meet the consumers before they have left their earlier queue group.
  void scale(unsigned replicas) {
    world_.run_until(world_.time + world_.up_to(world_.below(2) == 0 ? 100ms : 1500ms));
    operate([&] {
      if (!operator_.update_stream(stream_.name, config_text(replicas))) return false;
      while (world_.fault.empty() && ask("STREAM.INFO.log").find("desired") != std::string::npos)
        operator_.connection.sleep(20ms);
      return true;
    });
  }

  void check() {
    is_over_ = true;
    operate([this] {
      return ask("CONSUMER.INFO.log.worker").find(R"("num_ack_pending":0,)") != std::string::npos
             && operator_.publish(stream_, "log.b", 1);
    });
    await([this] { return !idler_.connection.is_busy(); }, "the waiting pull");
    for (const auto& [body, write] : stream_.writes)
      if (!write.was_answered) world_.fail("a publish has failed: " + body.substr(0, 8));
    // The publishes are numbered, and come from one connection at a time.
    for (const stream_history::sighting& seen : stream_.sightings)
      if (std::stoull(seen.body.substr(1)) != seen.sequence)
        world_.fail("a publish is doubled or overtaken: " + seen.body.substr(0, 8));
  }

  void await(const std::function<bool()>& condition, const std::string& what) {
    await_condition(world_, 30s, condition, what);
  }

  void operate(const std::function<bool()>& call) {
    operator_.connection.start([this, call] {
      if (!call()) world_.fail("a request has failed");
    });
    await([this] { return !operator_.connection.is_busy(); }, "an answer");
  }

  const jetstream_shape shape_{.nodes = 4, .jetstream_nodes = 3, .replicas = 3};
  const std::string storage_;
  cluster_simulation world_;
  client_commons commons_{world_};
  std::deque<jetstream_client> workers_;
  jetstream_client publisher_{commons_, 4, 10s, false}, operator_{commons_, 5, 10s, false};
  jetstream_client idler_{commons_, 6, 120s, false};
  stream_history stream_{.name = "log"};
  std::set<std::string> acked_;
  bool is_publishing_ = true, is_over_ = false;
};

} // namespace

TEST_CASE("simulated JetStream: a scaling through one replica loses no ack and ends no pull",
          "[jetstream][members][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 16);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(scaling_run(actors.sys, seed, search.only != 0).run() == "");
  }
}

} // namespace troupe::test
