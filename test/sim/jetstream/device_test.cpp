// MQTT on three whole nodes under pauses, partitions and restarts: a connected device is never
// left as offline, and a client that stays connected misses nothing.

#include <algorithm>
#include <array>
#include <deque>
#include <format>
#include <functional>
#include <string>

#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/jetstream/device_fleet.hpp"
#include "test/sim/jetstream/jetstream_scenario.hpp"
#include "test/sim/jetstream/replica_checker.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class fleet_run {
public:
  /// The last two are partitions: with resets, and silent.
  static constexpr std::array kinds{rare_path::pause,     rare_path::kill,
                                    rare_path::power_cut, rare_path::clean_restart,
                                    rare_path::partition, rare_path::partition};
  static constexpr size_t lengths = 3, variants = kinds.size() * lengths;

  fleet_run(caf::actor_system& system, uint64_t seed, bool is_logged)
      : seed_(seed), world_(system, seed) {
    world_.is_logged = world_.is_logged || is_logged;
    world_.on_log = [this](size_t node, config::log_level, std::string_view text) {
      const auto has = [text](std::string_view part) { return text.find(part) != text.npos; };
      if (has("new stream leader for 'B > $MQTT_store'")) store_node_ = node;
      if (has("internal failure") || has("mqtt channel has failed"))
        world_.fail(host_of_node(node) + " has logged: " + std::string(text));
    };
    add_jetstream_servers(world_, shape_);
    for (size_t node = 0; node < shape_.nodes; ++node) {
      std::string& text = world_.configs[node];
      text.insert(text.find("jetstream: enabled"), "users: [{user: device, password: secret}], ");
      text += "no_auth_user: device\nmqtt { " + listening_at(node, link_port::mqtt)
              + "stream_replicas: 3 }\n";
      world_.start(node);
    }
  }

  /// `sabotage` runs before the faults: to show that the checks notice a broken rule.
  run_outcome run(const std::function<void(fleet_ledger&)>& sabotage = {}) {
    create_streams();
    add_subscribers();
    auditor_.start(0);
    if (sabotage) sabotage(ledger_);
    audit();
    for (size_t round = 0; round < rounds && world_.fault.empty(); ++round) {
      play_round(round == 0 ? seed_ % variants : world_.below(variants), subscribers_[round]);
      audit();
    }
    // The store may have yet to give up the channels of a dead process.
    if (world_.fault.empty()) world_.run_until(std::max(world_.time, ledger_.fault_ended + 40s));
    audit();
    return finish();
  }

  /// A node is away until the store has given it up. One of its devices dies with it, and the
  /// others return elsewhere under new client ids.
  run_outcome lose_server(size_t kind, bool leads_store) {
    create_streams();
    const size_t node = (store_node_ + (leads_store ? 0 : 1)) % shape_.nodes;
    const size_t other = (node + 1) % shape_.nodes;
    for (size_t i = 0; i < 5; ++i)
      subscribers_
          .emplace_back(world_, ledger_,
                        roaming_options{.id = std::format("bridge{}-", i),
                                        .has_will = true,
                                        .changes_id = true})
          .start(node);
    subscribers_.emplace_back(world_, ledger_, roaming_options{.id = "watcher"}).start(other);
    auditor_.start(other);
    audit();
    strike(kind, node, 45s);
    subscribers_.front().die();
    world_.run_until(world_.time + 55s);
    audit();
    return finish();
  }

private:
  static constexpr size_t rounds = 2, devices = 8, watchers = 2;

  void create_streams() {
    await([this] { return check_health(world_, shape_); });
    controller_.start(0);
    await([this] { return ledger_.settings.empty() ? "nothing is retained" : ""; });
  }

  void add_subscribers() {
    constexpr std::array timeouts{2s, 8s, 60s};
    for (size_t i = 0; i < devices + watchers; ++i) {
      roaming_options how{.id = std::format("{}{}", i < devices ? "device" : "watcher", i),
                          .is_clean = (i + seed_ / kinds.size()) % 2 == 0,
                          .has_will = i < devices,
                          .timeout = timeouts.at(world_.below(timeouts.size()))};
      // The first ones die, and only a keep alive tells that if their sockets stay open.
      if (i >= rounds && world_.below(2) == 0) how.keep_alive_s = 0;
      subscribers_.emplace_back(world_, ledger_, how).start(i % shape_.nodes);
    }
  }

  /// Fails with the violation that is still there after a minute.
  void await(const std::function<std::string()>& check) {
    for (const nanos until = world_.time + 1min; world_.fault.empty();) {
      const std::string violation = check();
      if (violation.empty()) return;
      if (world_.time >= until) return world_.fail("without faults, " + violation);
      world_.run_until(world_.time + 500ms);
    }
  }

  void audit() {
    controller_.is_active = false;
    await([this]() -> std::string {
      auditor_.read_again();
      world_.run_until(world_.time + 2s);
      for (const fleet_subscriber& one : subscribers_) {
        std::string violation = one.find_gap();
        if (violation.empty() && one.options.has_will) violation = auditor_.check(one);
        if (!violation.empty()) return violation;
      }
      return check_health(world_, shape_);
    });
  }

  /// On both sides of `js_api_timeout`, and of the silence after which the store publishes wills.
  nanos draw_duration(size_t length) {
    if (length == 0) return 100ms + world_.up_to(4s);
    return length == 1 ? 6s + world_.up_to(26s) : 37s + world_.up_to(5s);
  }

  void play_round(size_t variant, fleet_subscriber& mortal) {
    controller_.is_active = true;
    ledger_.round_began = world_.time;
    const size_t first = world_.below(2) == 0 ? store_node_ : world_.below(shape_.nodes);
    const size_t victims = world_.below(2) == 0 ? 1 : 2 + world_.below(2);
    nanos span{};
    for (size_t i = 0; i < victims; ++i) {
      // Only the first may be a partition, since `heal` ends all of them.
      const size_t kind = i == 0 ? variant % kinds.size() : world_.below(kinds.size() - 2);
      const nanos duration = draw_duration(i == 0 ? variant / kinds.size() : world_.below(2));
      const nanos delay = 1s + world_.up_to(1s);
      const size_t node = (first + i) % shape_.nodes;
      world_.after(delay, [this, kind, node, duration] { strike(kind, node, duration); });
      span = std::max(span, delay + duration);
    }
    for (const nanos within : {nanos(2s), nanos(2s), span}) {
      fleet_subscriber* const one = &subscribers_[world_.below(subscribers_.size())];
      world_.after(world_.up_to(within), [one] { one->roam("moves"); });
    }
    world_.after(world_.up_to(span), [&mortal] { mortal.die(); });
    ++world_.paths[rare_path::dead_device];
    world_.run_until(world_.time + span);
    ledger_.fault_ended = world_.time;
    const size_t wanted = ledger_.orders.size() + 2;
    await([&] { return ledger_.orders.size() < wanted ? "no order is confirmed" : ""; });
  }

  void strike(size_t which, size_t node, nanos duration) {
    const rare_path kind = kinds.at(which);
    simulated_server* const server = world_.servers[node].get();
    ++world_.paths[kind];
    const char* const name = rare_path_names.at(static_cast<size_t>(kind));
    world_.trace(host_of_node(node), std::format("{}, for {} ms", name, duration / 1ms));
    if (kind == rare_path::partition) return cut_off(node, which + 1 == kinds.size(), duration);
    if (kind == rare_path::pause) {
      server->process.pause();
      return world_.after(duration, [server] { server->process.resume(); });
    }
    if (kind == rare_path::clean_restart) {
      server->process.run([server] { server->devices->close_clients(); });
      stop_cleanly(server, world_.time + 3s);
    }
    if (kind == rare_path::kill) world_.kill(node);
    if (kind == rare_path::power_cut) world_.cut_power(node);
    world_.after(duration, [this, node] {
      world_.kill(node);
      world_.start(node);
    });
  }

  /// As the node actor does: channels end before the streams, which take their wills.
  void stop_cleanly(simulated_server* server, nanos channels_until) {
    if (!server->is_up()) return;
    if (server->streams.is_finished()) return world_.stop(server->node);
    if (!server->devices->has_channels() || world_.time >= channels_until) server->finish_streams();
    server->process.after(20ms, [=, this] { stop_cleanly(server, channels_until); });
  }

  void cut_off(size_t node, bool is_silent, nanos duration) {
    for (size_t other = 0; other < shape_.nodes; ++other) {
      if (is_silent) {
        world_.stall(node, other);
        world_.stall(other, node);
      } else {
        world_.part(node, other, false);
      }
    }
    ledger_.cut_off_since[node] = world_.time;
    world_.after(duration, [this] {
      ledger_.cut_off_since.clear();
      world_.heal();
    });
  }

  run_outcome finish() {
    controller_.stop();
    auditor_.stop();
    for (fleet_subscriber& one : subscribers_)
      one.stop();
    for (size_t node = 0; node < shape_.nodes; ++node)
      world_.kill(node);
    world_.shut_down();
    return {world_.fault, world_.paths, world_.digest};
  }

  const uint64_t seed_;
  const jetstream_shape shape_{.nodes = 3, .jetstream_nodes = 3, .replicas = 3};
  cluster_simulation world_;
  fleet_ledger ledger_;
  fleet_controller controller_{world_, ledger_};
  fleet_auditor auditor_{world_};
  std::deque<fleet_subscriber> subscribers_;
  size_t store_node_ = 0;
};

} // namespace

TEST_CASE("simulated JetStream: MQTT devices keep their status and miss nothing",
          "[jetstream][mqtt][search]") {
  actor_fixture actors;
  seed_search search("JETSTREAM", TROUPE_SIM_SEEDS >= 100 ? fleet_run::variants : 2);
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    const run_outcome outcome = fleet_run(actors.sys, seed, search.only != 0).run();
    search.reached.add(outcome.paths);
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(outcome.fault == "");
  }
  if (search.last + 1 < search.first + fleet_run::variants) return;
  using enum rare_path;
  search.check_reached({pause, kill, power_cut, clean_restart, partition, refused_device,
                        unanswered_device, socket_left_open, closed_by_cut_off_node,
                        will_before_return, dead_device, order_after_fault, late_retained});
}

TEST_CASE("simulated JetStream: the wills of a lost server spare newer MQTT state",
          "[jetstream][mqtt]") {
  actor_fixture actors;
  const size_t kind = GENERATE(0U, 1U, 5U); // a pause, a kill and a silent partition
  const bool leads_store = GENERATE(false, true);
  const uint64_t seed = number_from_environment("JETSTREAM_SEED", 0);
  CAPTURE(kind, leads_store);
  CHECK(fleet_run(actors.sys, seed + 1, seed != 0).lose_server(kind, leads_store).fault == "");
}

TEST_CASE("simulated JetStream: a repeated write of an MQTT will spares newer state",
          "[jetstream][mqtt]") {
  actor_fixture actors;
  CHECK(fleet_run(actors.sys, 56, false).run().fault == "");
}

TEST_CASE("simulated JetStream: a seed of MQTT devices repeats, and notices gaps",
          "[jetstream][mqtt][thorough]") {
  actor_fixture actors;
  const auto run = [&](const std::function<void(fleet_ledger&)>& sabotage) {
    return fleet_run(actors.sys, 1, false).run(sabotage);
  };
  const uint64_t digest = run(nullptr).digest;
  CHECK(run(nullptr).digest == digest);
  const auto expect = [&](std::string_view part, void (*sabotage)(fleet_ledger&)) {
    const std::string fault = run(sabotage).fault;
    INFO(fault);
    CHECK(fault.find(part) != std::string::npos);
  };
  expect("lacks the order", [](fleet_ledger& ledger) { ledger.orders.insert(SIZE_MAX); });
  expect("lacks the setting", [](fleet_ledger& ledger) { ++ledger.settings["firmware"]; });
}

} // namespace troupe::test
