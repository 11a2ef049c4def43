#include "test/sim/jetstream/fault_injector.hpp"

#include <algorithm>
#include <utility>

using namespace std::chrono_literals;

namespace troupe::test {

fault_injector::fault_injector(cluster_simulation& world, bool may_wipe) : world_(world) {
  using enum rare_path;
  std::vector<rare_path> all{kill,          power_cut, crash_in_disk_call, crash_in_disk_call,
                             clean_restart, pause,     clock_step,         slow_disk};
  if (world.servers.size() > 1) all.insert(all.end(), {partition, partition, one_way_partition});
  if (may_wipe) all.push_back(empty_disk);
  for (const rare_path kind : all)
    if (world.below(3) != 0) kinds_.push_back(kind);
}

void fault_injector::strike() {
  if (kinds_.empty()) return;
  // Shorter than any timeout, or longer than a failover after silence.
  const nanos duration = world_.up_to(world_.below(2) == 0 ? 100ms : 4s);
  const size_t node = world_.below(world_.servers.size());
  if (world_.servers[node]) begin(kinds_[world_.below(kinds_.size())], node, duration);
}

void fault_injector::note(rare_path kind, size_t node) {
  ++world_.paths[kind];
  world_.trace(host_of_node(node) + " FAULT", rare_path_names.at(static_cast<size_t>(kind)));
}

void fault_injector::end_after(nanos duration, std::function<void()> mend) {
  calm_from_ = std::max(calm_from_, world_.time + duration);
  world_.after(duration, std::move(mend));
}

void fault_injector::restart_after(nanos duration, size_t node) {
  end_after(duration, [this, node, life = world_.servers[node].get()] {
    if (life != nullptr && life->is_up()) world_.kill(node);
    if (world_.servers[node]) return;
    world_.trace(host_of_node(node), "starts");
    world_.start(node);
  });
}

void fault_injector::begin(rare_path kind, size_t node, nanos duration) {
  simulated_server& server = *world_.servers[node];
  simulated_host& host = world_.hosts[node];
  if (kind == rare_path::crash_in_disk_call) return crash_in_disk_call(node, duration);
  if (kind == rare_path::power_cut) return cut_power(node, duration);
  note(kind, node);
  switch (kind) {
  case rare_path::kill:
    world_.kill(node);
    return restart_after(duration, node);
  case rare_path::empty_disk:
    std::erase(kinds_, kind);
    world_.kill(node);
    host.disk = simulated_disk{world_.below(UINT64_MAX)};
    return restart_after(duration, node);
  case rare_path::clean_restart:
    server.finish_streams();
    stop_cleanly(server);
    return restart_after(duration, node);
  case rare_path::pause:
    server.process.pause();
    return end_after(duration, [&server] { server.process.resume(); });
  case rare_path::clock_step:
    // Short, since a step back across a restart prolongs the ack waits.
    host.wall_offset = world_.up_to(4s) - 2s;
    return;
  case rare_path::slow_disk:
    host.disk_delay = world_.up_to(400ms);
    return end_after(duration, [&host] { host.disk_delay = simulated_host::usual_disk_delay; });
  default:
    return part(kind, node, duration);
  }
}

/// Of this node, and half of the time of others too.
void fault_injector::cut_power(size_t node, nanos duration) {
  const uint64_t others = world_.below(2) == 0 ? 0 : world_.below(UINT64_MAX);
  for (size_t one = 0; one < world_.servers.size(); ++one) {
    if (one != node && (others >> one & 1) == 0) continue;
    note(rare_path::power_cut, one);
    world_.cut_power(one);
    restart_after(one == node ? duration : world_.up_to(duration), one);
  }
}

/// Between a write and its sync, where no event ends.
void fault_injector::crash_in_disk_call(size_t node, nanos duration) {
  restart_after(duration, node);
  world_.hosts[node].disk.crash_after(world_.below(16), [this, node] {
    note(rare_path::crash_in_disk_call, node);
    if (world_.below(3) == 0) world_.kill(node);
    else world_.cut_power(node);
  });
}

void fault_injector::stop_cleanly(simulated_server& server) {
  server.process.after(5ms, [this, &server] {
    if (!server.is_up()) return;
    if (server.streams.is_finished()) world_.stop(server.node);
    else stop_cleanly(server);
  });
}

/// Parts the node from one other or from all: silently, or with resets.
void fault_injector::part(rare_path kind, size_t node, nanos duration) {
  const size_t size = world_.servers.size();
  const size_t only = world_.below(3) == 0 ? (node + 1 + world_.below(size - 1)) % size : node;
  const bool is_one_way = kind == rare_path::one_way_partition, coin = world_.below(2) == 0;
  for (size_t other = 0; other < size; ++other) {
    if (only != node && other != only) continue;
    if (!is_one_way && !coin) world_.part(node, other, false);
    if (coin) world_.stall(node, other);
    if (is_one_way != coin) world_.stall(other, node);
  }
  end_after(duration, [this] { world_.heal(); });
}

} // namespace troupe::test
