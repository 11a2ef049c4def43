// An old copy of a store and a node that lags go on without the third, and no witness stops them.
// Confirmed messages may be lost then, but the three have to become healthy and equal.
#include <algorithm>
#include <functional>
#include <set>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/old_stores.hpp"
#include "test/sim/jetstream/replica_checker.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

const std::set<std::string> fork_findings{"meta group takes no part", "begins anew: the leader",
                                          "is not the leader's", "is not followed",
                                          "may have confirmed messages"};

class fork_run {
public:
  fork_run(caf::actor_system& system, uint64_t seed, bool is_logged, std::set<std::string>& found)
      : world_(system, seed, 1) {
    world_.is_logged = is_logged;
    world_.on_log = [this, &found](size_t, config::log_level, std::string_view text) {
      for (const std::string& finding : fork_findings)
        if (text.find(finding) != text.npos) found.insert(finding);
      if (text.find("malformed") != text.npos) world_.fail(std::string(text));
    };
    add_jetstream_servers(world_, shape_);
  }

  std::string run() {
    const size_t first = world_.below(3), away = (first + 1) % 3, restored = (first + 2) % 3;
    client_.connection.stick_to(restored);
    for (const size_t node : {first, away, restored})
      world_.start(node);
    settle();
    for (const stream_history* stream : {&stream_, &busy_})
      insist([&] { return client_.create_stream(stream->name, R"(,"num_replicas":3)"); });
    publish(stream_, common_messages);
    settle();
    const store_copy old = copy_store(world_, restored);
    store_copy lagging = copy_store(world_, away);
    lagging[peers_path].clear();
    put_store_back(world_, away, lagging);
    make_history();
    world_.kill(first);
    put_store_back(world_, restored, old);
    world_.start(away);
    world_.start(restored);
    make_history();
    if (world_.below(2) == 0) outrun_logs();
    for (const size_t node : {away, restored}) {
      if (world_.below(3) == 0) continue;
      world_.cut_power(node);
      world_.start(node);
    }
    world_.run_until(world_.time + world_.up_to(2s));
    world_.start(first);
    settle();
    for (const size_t node : {first, away, restored})
      world_.kill(node);
    if (world_.fault.empty()) world_.fail(compare_files(world_, shape_));
    world_.shut_down();
    return world_.fault;
  }

private:
  static constexpr uint64_t common_messages = 4;

  void settle() {
    const nanos until = world_.time + 60s;
    while (!check_health(world_, shape_).empty() && world_.time < until)
      world_.run_until(world_.time + 50ms);
    world_.run_until(world_.time + lag_of_files(world_));
    world_.fail(check_health(world_, shape_));
  }

  void insist(const std::function<bool()>& call) {
    const nanos until = world_.time + 30s;
    for (bool is_done = false; !is_done && world_.fault.empty();) {
      client_.connection.start([&] { is_done = call(); });
      world_.run_until([this] { return !client_.connection.is_busy(); }, nanos::max());
      if (!is_done) world_.run_until(world_.time + 100ms);
      if (world_.time > until) world_.fail("a request fails for good");
    }
  }

  void publish(stream_history& stream, uint64_t count) {
    for (; count > 0; --count)
      insist([&] { return client_.publish(stream, stream.name + ".a", 1); });
  }

  /// Two histories are often equally long, and some differ only in their removals.
  void make_history() {
    insist([this] { return client_.read_info(stream_); });
    for (uint64_t steps = 1 + world_.below(4); steps > 0; --steps)
      insist([this] {
        const uint64_t what = world_.below(6), sequence = 1 + world_.below(common_messages);
        if (what == 0) client_.purge(stream_, sequence);
        if (what == 1) client_.delete_message(stream_, sequence);
        if (what == 2) client_.step_down(stream_);
        return what < 3 || client_.publish(stream_, "log.a", 1);
      });
    if (const std::string name = "new" + std::to_string(++histories_); world_.below(2) == 0)
      insist([&] { return client_.create_stream(name, R"(,"num_replicas":3)"); });
    world_.run_until(world_.time + world_.up_to(2500ms));
  }

  void outrun_logs() {
    publish(stream_, 6);
    world_.run_until(world_.time + 1500ms);
    publish(busy_, 10 * world_.hosts[0].sizes.log_part_bytes / 512);
  }

  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  cluster_simulation world_;
  client_commons commons_{world_};
  jetstream_client client_{commons_, 0, 1s, false};
  stream_history stream_{.name = "log"}, busy_{.name = "busy"};
  int histories_ = 0;
};

} // namespace

TEST_CASE("simulated JetStream: a fork ends with equal replicas", "[jetstream][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 4);
  std::set<std::string> found;
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(fork_run(actors.sys, seed, search.only != 0, found).run() == "");
  }
  if (search.last - search.first >= 49) CHECK(found == fork_findings);
}

} // namespace troupe::test
