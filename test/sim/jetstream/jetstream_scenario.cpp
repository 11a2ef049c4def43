#include "test/sim/jetstream/jetstream_scenario.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <format>
#include <map>
#include <numeric>
#include <set>
#include <utility>

#include "test/sim/jetstream/cold_checker.hpp"
#include "test/sim/jetstream/fault_injector.hpp"
#include "test/sim/jetstream/history_checker.hpp"
#include "test/sim/jetstream/member_operator.hpp"
#include "test/sim/jetstream/regions.hpp"
#include "test/sim/jetstream/release_operator.hpp"
#include "test/sim/jetstream/replica_checker.hpp"
#include "test/sim/jetstream/workload.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr size_t most_bursts = 6;
constexpr nanos recovery_time = 10s; // from the end of the last fault

/// Rare paths that a server tells of in its log.
constexpr std::array<std::pair<std::string_view, rare_path>, 12> logged_paths{{
    {"this replica is repaired", rare_path::repair},
    {"since its server has no room", rare_path::declined_entry},
    {"begins a group", rare_path::new_group},
    {"with this replica alone", rare_path::ended_group},
    {"has left this server", rare_path::deleted_replica},
    {"opens its files again", rare_path::reopening},
    {"has copied the stream", rare_path::transfer},
    {"has copied the catalog", rare_path::catalog_transfer},
    {"reads its whole index", rare_path::end_of_paging},
    {"has copied the list of", rare_path::copied_cold_part},
    {"cold.log is damaged", rare_path::damaged_cold_log},
    {"of an interrupted write", rare_path::torn_write},
}};
/// Any other error in a log fails the run, unless a fault of that node explains it.
constexpr std::array<std::string_view, 5> expected_errors{"Route", "route", "ateway", "eafnode",
                                                          " - lid:"};

} // namespace

void watch_logs(cluster_simulation& world, fault_injector& faults, bool removes) {
  world.on_log = [&world, &faults, removes, elected = std::set<std::string>()](
                     size_t node, config::log_level level, std::string_view text) mutable {
    const auto is_in_text = [text](std::string_view part) { return text.find(part) != text.npos; };
    for (const auto& [part, path] : logged_paths)
      if (is_in_text(part)) ++world.paths[path];
    if (is_in_text("new stream leader for 'B > log'") && !elected.emplace(text).second)
      ++world.paths[rare_path::failover];
    if (is_in_text("new stream leader")) {
      const std::string_view rest = text.substr(text.rfind(" > ") + 3);
      const std::string name(rest.substr(0, rest.find('\'')));
      ++world.stream_leaders[name];
      world.deposed.on_lead(host_of_node(node), name);
    }
    world.deposed.on_line(host_of_node(node), text);
    if (is_in_text("metadata leader") && !elected.emplace(text).second)
      ++world.paths[rare_path::meta_failover];
    if (is_in_text("this node is unfit")) ++world.paths[rare_path::unfit_node];
    if (is_in_text("is behind the log") || is_in_text("is being repaired"))
      faults.on_transfer(node);
    if (is_in_text("Restart the server when the disk") && faults.on_stopped_stream(node)) return;
    if (faults.explains(node, text)) return;
    if (is_in_text("differs from its group") || is_in_text("malformed")
        || is_in_text("contradicts"))
      level = config::log_level::error;
    // A removed server that comes back finds that its streams have gone on.
    if (removes && (is_in_text("being DISABLED") || is_in_text("/quarantine/"))) return;
    if (level >= config::log_level::error && std::ranges::none_of(expected_errors, is_in_text))
      world.fail(host_of_node(node) + " has logged: " + std::string(text));
  };
}

namespace {

/// Lets the stores of the streams that may be paged miss a page now and then.
void withhold_pages(cluster_simulation& world) {
  for (simulated_host& host : world.hosts)
    host.sizes.withholds_page = [&world] {
      const bool withholds = world.below(8) == 0;
      world.paths[rare_path::missed_page] += withholds ? 1 : 0;
      return withholds;
    };
}

void count_paths(cluster_simulation& world, const workload& clients) {
  for (const simulated_host& host : world.hosts)
    world.paths[rare_path::paged_read] += host.sizes.cache && host.sizes.cache->loads() > 0 ? 1 : 0;
  for (const stream_history& stream : clients.streams)
    for (const stream_history::sighting& seen : stream.sightings)
      if (const auto write = stream.writes.find(seen.body);
          write != stream.writes.end() && !write->second.was_answered)
        ++world.paths[rare_path::unanswered_write_stored];
  for (simulated_host& host : world.hosts) {
    world.add_to_digest(std::to_string(host.disk.files().calls()));
    world.paths[rare_path::adopted_draft] += host.disk.files().links;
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

/// Fails with the violation that is still there at that time.
void await_check(cluster_simulation& world, nanos until,
                 const std::function<std::string()>& check) {
  while (world.fault.empty()) {
    const std::string violation = check();
    if (violation.empty()) return;
    if (world.time >= until) return world.fail("without faults, " + violation);
    world.run_until(world.time + 100ms);
  }
}

/// No order removes the three lasting streams, so no node may drop its replica of one.
class kept_streams {
public:
  void check(cluster_simulation& world, const workload& clients, const fault_injector& faults,
             const jetstream_shape& shape) {
    if (shape.changes != member_changes::none) return;
    if (faults.is_any_restarting()) return; // a server that stops lists no streams
    for (size_t node = 0; node < shape.jetstream_nodes; ++node) {
      std::set<std::string> now = streams_on(*world.servers[node]);
      now.erase(clients.passing.name);
      std::set<std::string>& before = seen_[{node, faults.losses_of(node)}];
      if (!std::ranges::includes(now, before))
        world.fail(host_of_node(node) + " has removed a stream without an order");
      before = std::move(now);
    }
  }

private:
  std::map<std::pair<size_t, size_t>, std::set<std::string>> seen_;
};

void play_faults(cluster_simulation& world, workload& clients, member_operator& members,
                 release_operator& releases, fault_injector& faults, const jetstream_shape& shape) {
  kept_streams kept;
  clients.set_up();
  // A cluster takes longer to form, and to create the streams.
  const nanos forming = shape.jetstream_nodes > 1 ? 500ms : 50ms;
  const bool may_lose_consumers = shape.lazy == lazy_streams::cut_anywhere;
  if (world.below(4) == 0 && !may_lose_consumers)
    world.after(world.up_to(forming), [&faults] { faults.strike(); });
  world.run_until(forming);
  while (world.time < faults.calm_from() && !clients.is_idle())
    world.run_until(world.time + 50ms);
  // A transfer may bring further faults, and the time for the recovery follows the last of them.
  nanos calm_from = world.time + 100 * world.distance; // links and founding take round trips
  while (!world.run_until([&] { return clients.is_idle(); }, calm_from + recovery_time)
         && faults.calm_from() > calm_from)
    calm_from = faults.calm_from();
  await_clients(world, clients, calm_from + recovery_time);
  if (may_lose_consumers) world.run_until(world.time + 1s);
  const size_t bursts = shape.jetstream_nodes > 1 ? 2 + world.below(most_bursts - 1) : most_bursts;
  const size_t most_faults = world.below(4) == 0 ? 4 : 2;
  for (size_t burst = 0; burst < bursts && world.fault.empty(); ++burst) {
    kept.check(world, clients, faults, shape);
    faults.forget_repaired_damage();
    clients.burst();
    members.burst();
    releases.burst();
    if (faults.cold) faults.cold->strike();
    // A change of members outlasts one burst of clients.
    if (shape.changes != member_changes::none) {
      world.run_until(world.time + world.up_to(100ms));
      clients.burst();
    }
    for (uint64_t count = world.below(most_faults + 1); count > 0; --count)
      world.after(world.up_to(20ms), [&faults] { faults.strike(); });
    world.run_until(world.time + 20ms + world.up_to(world.below(2) == 0 ? 100ms : 3s));
  }
  releases.finish_rollout();
  if (faults.cold) world.run_until(std::max(world.time, faults.cold->calm_from()));
  faults.end();
  members.restore();
  if (members.has_evacuated_without_spare()) {
    await_clients(world, clients, world.time + 2min);
    members.undo_evacuation();
  }
  releases.finish_upgrade();
  kept.check(world, clients, faults, shape);
}

/// A leader also appends by its own timers, and such an entry has to reach the files of all.
void await_files(cluster_simulation& world, const jetstream_shape& shape) {
  const auto syncs = [&] {
    uint64_t all = 0;
    for (size_t node = 0; node < shape.jetstream_nodes; ++node)
      all += world.hosts[node].disk.files().syncs;
    return all;
  };
  const nanos lag = lag_of_files(world);
  const nanos latest = world.time + 10 * lag;
  for (nanos until = world.time + lag; world.time < std::min(until, latest);) {
    const uint64_t before = syncs();
    world.run_until(world.time + 300ms);
    if (syncs() != before) until = world.time + lag;
  }
}

void play_calm(cluster_simulation& world, workload& clients, nanos calm_from,
               const jetstream_shape& shape) {
  // Each client's operations are limited in number, and each in time.
  await_clients(world, clients, world.time + 2min);
  if (!world.fault.empty()) return;
  const nanos recovered_by = std::max(world.time + 3s, calm_from + recovery_time);
  clients.probe();
  await_clients(world, clients, recovered_by);
  await_check(world, recovered_by, [&] { return check_meta_leader(world, shape); });
  await_check(world, recovered_by + recovery_time, [&] { return check_health(world, shape); });
  if (!world.fault.empty()) return;
  clients.read_back();
  const nanos cold_gets = shape.has_cold_storage ? 30s : 0s;
  await_clients(world, clients, world.time + recovery_time + cold_gets + 600 * world.distance);
  if (shape.jetstream_nodes == 1) return;
  await_check(world, world.time + recovery_time, [&] { return compare_reports(world, shape); });
  await_files(world, shape);
}

/// A failed step may pause for 30 s, and an order waits for some hours.
void await_deletions(cluster_simulation& world, const simulated_cold_store& cold,
                     const jetstream_shape& shape) {
  await_check(world, world.time + 50s, [&] { return find_unused_object(world, cold); });
  if (world.fault.empty()) await_files(world, shape);
}

/// The messages of memory streams end here, so the histories are judged before.
void play_loss_of_all_memory(cluster_simulation& world, workload& clients) {
  for (size_t node = 0; node < world.servers.size(); ++node)
    world.cut_power(node);
  for (size_t node = 0; node < world.servers.size(); ++node)
    world.start(node);
  clients.find_consumers();
  await_clients(world, clients, world.time + 2 * recovery_time);
}

} // namespace

void add_jetstream_servers(cluster_simulation& world, const jetstream_shape& shape,
                           const std::string& more_accounts) {
  std::vector<size_t> all(shape.nodes);
  std::iota(all.begin(), all.end(), size_t{0});
  jetstream::storage_setup sizes;
  sizes.segment_bytes = size_t{1024} << world.below(4);
  sizes.recent_bytes = size_t{256} << world.below(8);
  sizes.journal_bytes = uint64_t{4096} << world.below(3);
  sizes.log_part_bytes = uint64_t{2048} << world.below(4);
  sizes.deferral.max_time = 1s * (1 << world.below(4));
  if (world.below(2) == 0) sizes.deferral.delay_per_writer = 300ms;
  if (std::countr_zero(sizes.recent_bytes) % 2 == 0) { // half of the seeds
    sizes.drafts.bytes = sizes.segment_bytes / 2 / (sizes.journal_bytes / 4096);
    sizes.drafts.large_write = sizes.log_part_bytes > 4096 ? 0 : 100;
    sizes.drafts.large_message = 0;
  }
  sizes.spare_step_bytes = 4096;
  if (shape.regions > 1 && world.below(4) != 0) world.distance = 100ms;
  for (const size_t node : all) {
    const bool has_jetstream = node < shape.jetstream_nodes;
    std::string config = std::format("server_name: {}\nsystem_account: SYS\n", host_of_node(node));
    if (has_jetstream) config += "jetstream { store_dir: /store, max_mem: 1G, max_file: 1G }\n";
    std::vector<size_t> others = all;
    std::erase(others, node);
    if (shape.regions > 1) config += region_blocks(node, shape);
    else if (!others.empty()) config += cluster_block(node, others, "name: west, pool_size: 1");
    world.add(config, "SYS {}, B { jetstream: enabled }" + more_accounts);
    world.hosts[node].sizes = sizes;
  }
}

void await_condition(cluster_simulation& world, nanos within,
                     const std::function<bool()>& condition, const std::string& what) {
  const nanos until = world.time + within;
  while (!condition() && world.time < until)
    world.run_until(world.time + 5ms);
  if (!condition()) world.fail("it waits in vain for " + what);
}

void await_settled(cluster_simulation& world, nanos within, const jetstream_shape& shape) {
  await_condition(world, within, [&] { return check_health(world, shape).empty(); }, "health");
  world.run_until(world.time + 2s);
}

run_outcome run_jetstream_scenario(caf::actor_system& system, uint64_t seed,
                                   const jetstream_shape& shape) {
  cluster_simulation world(system, seed, shape.jetstream_nodes > 1 && seed % 2 == 0 ? 1 : 2);
  world.is_logged = world.is_logged || shape.is_logged;
  add_jetstream_servers(world, shape);
  if (shape.toggles_paging || seed % 4 == 3) withhold_pages(world);
  // Half of the seeds page, most of them with room for a single page.
  for (simulated_host& host : world.hosts) {
    host.sizes.pages = seed % 4 == 1 || seed % 4 == 2 || shape.toggles_paging;
    host.sizes.group_size = 2 + seed / 4 % 3;
    host.sizes.cache = std::make_shared<storage::page_cache>(seed % 3 == 0 ? 1 << 20 : 0);
  }
  if (shape.sabotage) shape.sabotage(world);
  workload clients(world, shape);
  member_operator members(world, shape);
  const jetstream_shape survivable = shape_for_faults(shape);
  fault_injector faults(world, survivable);
  if (shape.has_cold_storage) faults.cold = simulated_cold_store::attach(world);
  release_operator releases(world, faults, shape);
  faults.on_stale_node = [&clients](size_t node) { clients.read_through(node); };
  watch_logs(world, faults, shape.changes == member_changes::server_removal);
  for (size_t node = 0; node < shape.nodes; ++node)
    world.start(node);

  play_faults(world, clients, members, releases, faults, shape);
  if (world.fault.empty()) play_calm(world, clients, faults.calm_from(), shape);
  if (faults.cold) await_deletions(world, *faults.cold, shape);
  if (world.fault.empty()) world.fail(check_catalog(clients.passing));
  for (const stream_history& stream : clients.streams)
    if (world.fault.empty() && shape.lazy != lazy_streams::cut_anywhere)
      world.fail(check_history(stream));
  if (world.fault.empty() && shape.has_options) world.fail(check_jobs(clients.jobs, world.paths));
  count_paths(world, clients);
  if (world.fault.empty() && shape.is_in_memory) play_loss_of_all_memory(world, clients);

  clients.give_up();
  world.run_until([&] { return clients.is_idle(); }, nanos::max());
  for (size_t node = 0; node < shape.nodes; ++node)
    world.kill(node);
  if (world.fault.empty() && shape.replicas > 1) world.fail(compare_files(world, shape));
  if (world.fault.empty() && faults.cold) world.fail(check_objects(world, *faults.cold));
  world.shut_down();
  run_outcome outcome;
  outcome.fault = world.fault;
  outcome.digest = world.digest;
  outcome.paths = world.paths;
  return outcome;
}

} // namespace troupe::test
