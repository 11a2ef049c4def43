#include "test/sim/jetstream/jetstream_scenario.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "test/sim/jetstream/fault_injector.hpp"
#include "test/sim/jetstream/history_checker.hpp"
#include "test/sim/jetstream/workload.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr size_t bursts = 6;
constexpr nanos recovery_time = 10s; // from the end of the last fault

/// Rare paths that a server tells of in its log.
constexpr std::array<std::pair<std::string_view, rare_path>, 1> logged_paths{{
    {"of an interrupted write", rare_path::torn_write},
}};
/// Any other error in a log fails the run: none of the faults damages a file or breaks an
/// invariant.
constexpr std::array<std::string_view, 2> expected_errors{"Route", "route"};

void add_jetstream_servers(cluster_simulation& world, const jetstream_shape& shape) {
  std::vector<size_t> all(shape.nodes);
  std::iota(all.begin(), all.end(), size_t{0});
  jetstream::storage_setup sizes;
  sizes.segment_bytes = size_t{1024} << world.below(4);
  sizes.recent_bytes = size_t{256} << world.below(8);
  sizes.journal_bytes = uint64_t{4096} << world.below(3);
  sizes.log_part_bytes = uint64_t{8192} << world.below(3);
  sizes.spare_step_bytes = 4096;
  for (const size_t node : all) {
    const bool has_jetstream = node < shape.jetstream_nodes;
    std::string config = fmt::format("server_name: {}\nsystem_account: SYS\n", host_of_node(node));
    if (has_jetstream) config += "jetstream { store_dir: /store, max_mem: 1G, max_file: 1G }\n";
    std::vector<size_t> others = all;
    std::erase(others, node);
    if (!others.empty()) config += cluster_block(node, others, "name: west, pool_size: 1");
    world.add(config, "SYS {}, B { jetstream: enabled }");
    world.hosts[node].sizes = sizes;
  }
}

void watch_logs(cluster_simulation& world) {
  world.on_log = [&world](size_t node, config::log_level level, std::string_view text) {
    const auto is_in_text = [text](std::string_view part) { return text.find(part) != text.npos; };
    for (const auto& [part, path] : logged_paths)
      if (is_in_text(part)) ++world.paths[path];
    if (level >= config::log_level::error && std::ranges::none_of(expected_errors, is_in_text))
      world.fail(host_of_node(node) + " has logged: " + std::string(text));
  };
}

void count_paths(cluster_simulation& world, const workload& clients) {
  for (const stream_history& stream : clients.streams)
    for (const stream_history::sighting& seen : stream.sightings)
      if (const auto write = stream.writes.find(seen.body);
          write != stream.writes.end() && !write->second.was_answered)
        ++world.paths[rare_path::unanswered_write_stored];
  for (simulated_host& host : world.hosts) {
    world.add_to_digest(std::to_string(host.disk.files().calls()));
    for (const std::string& path : host.disk.files().paths())
      if (path.ends_with(".seg")
          && storage::file_number(path.substr(path.rfind('/') + 1), ".seg") > 1)
        ++world.paths[rare_path::second_segment];
  }
}

void await_clients(cluster_simulation& world, const workload& clients, nanos until) {
  if (!world.run_until([&] { return clients.is_idle() || !world.fault.empty(); }, until))
    world.fail("without faults, clients wait in vain for " + clients.awaited());
}

void play(cluster_simulation& world, workload& clients, fault_injector& faults) {
  clients.set_up();
  if (world.below(4) == 0) world.after(world.up_to(50ms), [&faults] { faults.strike(); });
  world.run_until(50ms);
  await_clients(world, clients, std::max(world.time, faults.calm_from()) + recovery_time);
  for (size_t burst = 0; burst < bursts && world.fault.empty(); ++burst) {
    clients.burst();
    for (uint64_t count = world.below(3); count > 0; --count)
      world.after(world.up_to(20ms), [&faults] { faults.strike(); });
    world.run_until(world.time + 20ms + world.up_to(world.below(2) == 0 ? 100ms : 3s));
  }
  if (!world.fault.empty()) return;
  world.run_until(std::max(world.time, faults.calm_from()));
  // Each client's operations are limited in number, and each in time.
  await_clients(world, clients, world.time + 2min);
  if (!world.fault.empty()) return;
  clients.probe();
  await_clients(world, clients, std::max(world.time + 3s, faults.calm_from() + recovery_time));
  if (!world.fault.empty()) return;
  clients.read_back();
  await_clients(world, clients, world.time + recovery_time);
}

} // namespace

run_outcome run_jetstream_scenario(caf::actor_system& system, uint64_t seed,
                                   const jetstream_shape& shape) {
  cluster_simulation world(system, seed);
  world.is_logged = world.is_logged || shape.is_logged;
  add_jetstream_servers(world, shape);
  watch_logs(world);
  if (shape.sabotage) shape.sabotage(world);
  workload clients(world, shape.replicas);
  fault_injector faults(world, shape.replicas >= 3);
  for (size_t node = 0; node < shape.nodes; ++node)
    world.start(node);

  play(world, clients, faults);
  for (const stream_history& stream : clients.streams)
    if (world.fault.empty()) world.fail(check_history(stream));
  count_paths(world, clients);

  clients.give_up();
  world.run_until(std::max(world.time, faults.calm_from()));
  world.run_until([&] { return clients.is_idle(); }, nanos::max());
  for (size_t node = 0; node < shape.nodes; ++node)
    world.kill(node);
  world.shut_down();
  run_outcome outcome;
  outcome.fault = world.fault;
  outcome.digest = world.digest;
  outcome.paths = world.paths;
  return outcome;
}

} // namespace troupe::test
