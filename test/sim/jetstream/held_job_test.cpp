// While the disks hold the creation of one stream, others are created, restarted and deleted.
#include <array>
#include <stdexcept>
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

class held_job_run {
public:
  held_job_run(caf::actor_system& system, uint64_t seed, bool is_logged) : world_(system, seed, 2) {
    world_.is_logged = is_logged;
    world_.on_log = [this](size_t, config::log_level, std::string_view text) {
      if (text.find("failed and is restarted from storage") != text.npos) ++restarts_;
    };
    add_jetstream_servers(world_, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      world_.hosts[node].sizes.recent_bytes = 256; // so that a get reads the disk
      world_.start(node);
    }
  }

  std::string run() {
    await([this] { return check_health(world_, shape_).empty(); }, "health");
    world_.run_until(world_.time + 2s); // for the accounts' routes
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.hosts[node].disk.intercept([this, node] { on_disk_call(node); });
    client_.connection.start([this] { operate(); });
    await([this] { return !client_.connection.is_busy(); }, "the client");
    await([this] { return do_all_have({}); }, "the removal");
    is_released_ = true;
    await([this] { return do_all_have({"held"}) && check_health(world_, shape_).empty(); },
          "the held stream");
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return world_.fault;
  }

private:
  void on_disk_call(size_t node) {
    if (reactor::current() != nullptr && std::exchange(throws_, false))
      throw std::runtime_error("injected");
    if (fiber::current() != nullptr && !std::exchange(has_held_.at(node), true))
      yield_until([this] { return is_released_; });
  }

  bool succeeds(const std::string& subject, const std::string& body = {}) {
    client_.connection.send(subject, body);
    const auto answer = client_.connection.receive();
    return answer && answer->body.find("\"error\"") == std::string::npos;
  }

  void operate() {
    const auto expect = [this](bool holds, const char* what) {
      if (!holds) world_.fail(std::string("expected: ") + what);
    };
    expect(!succeeds("$JS.API.STREAM.CREATE.held", R"({"name":"held","num_replicas":3})"),
           "a hold");
    expect(client_.create_stream("log", R"(,"num_replicas":3)"), "a creation");
    for (int n = 0; n < 20; ++n)
      expect(succeeds("log.a", std::string(500, 'x')), "a publish");
    client_.connection.sleep(2s); // until the files have them
    throws_ = true;
    succeeds("$JS.API.STREAM.MSG.GET.log", R"({"seq":1})");
    client_.connection.sleep(5s);
    expect(restarts_ == 1 && check_health(world_, shape_).empty(), "a restart");
    expect(succeeds("$JS.API.STREAM.MSG.GET.log", R"({"seq":1})"), "the message");
    expect(succeeds("$JS.API.STREAM.DELETE.log"), "a deletion");
  }

  bool do_all_have(const std::set<std::string>& names) const {
    return std::ranges::all_of(world_.servers,
                               [&](const auto& one) { return streams_on(*one) == names; });
  }

  void await(const std::function<bool()>& condition, const std::string& what) {
    const nanos until = world_.time + 200s;
    while (!condition() && world_.time < until)
      world_.run_until(world_.time + 50ms);
    if (!condition()) world_.fail("it waits in vain for " + what);
  }

  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  std::array<bool, 3> has_held_{};
  bool is_released_ = false, throws_ = false;
  int restarts_ = 0;
  cluster_simulation world_;
  client_commons commons_{world_};
  jetstream_client client_{commons_, 0, 4s, false};
};

} // namespace

TEST_CASE("simulated JetStream: a disk job that hangs holds up no other stream",
          "[jetstream][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 20);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(held_job_run(actors.sys, seed, search.only != 0).run() == "");
  }
}

} // namespace troupe::test
