#include "test/sim/jetstream/fault_injector.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/jetstream/stream/usage_meter.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "storage/segment/segment_file.hpp"
#include "test/sim/jetstream/old_stores.hpp"
#include "test/sim/jetstream/replica_checker.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

fault_injector::fault_injector(cluster_simulation& world, const jetstream_shape& shape)
    : world_(world), shape_(shape), losses_(shape.nodes) {
  using enum rare_path;
  std::vector<rare_path> all{kill,          power_cut, crash_in_disk_call, crash_in_disk_call,
                             clean_restart, pause,     clock_step,         slow_disk};
  if (world.servers.size() > 1)
    all.insert(all.end(), {partition, partition, one_way_partition, slow_route});
  all.insert(all.end(), {failed_stream, failed_consumer});
  if (shape.jetstream_nodes > 1) all.push_back(failed_meta);
  if (shape.regions > 1) all.insert(all.end(), {region_cut_off, region_cut_off});
  if (shape.replicas >= 3) all.insert(all.end(), {empty_disk, damaged_log, shifting_majority});
  if (shape.replicas >= 3 && shape.changes == member_changes::none) all.push_back(old_store);
  const bool has_bad_disks = shape.has_bad_disks || !shape.faults.empty()
                             || (shape.replicas >= 3 && !shape.is_in_memory && world.below(2) == 0);
  const auto add_option = [&world](const char* option) {
    for (std::string& config : world.configs)
      if (const size_t at = config.find("store_dir"); at != config.npos) config.insert(at, option);
  };
  if (has_bad_disks) {
    all.insert(all.end(), {flipped_stream, flipped_stream, cut_stream, cut_stream, rotten_segment,
                           rotten_segment, damaged_catalog, full_disk});
    add_option("scrub_interval: 2s, ");
  }
  if (shape.replicas >= 3) all.push_back(node_at_limit);
  if (shape.replicas >= 3 && world.below(3) == 0) add_option("leader_spread_delay: 1s, ");
  for (const rare_path kind : all)
    if (world.below(3) != 0) kinds_.push_back(kind);
  if (!shape.faults.empty()) kinds_ = shape.faults;
  allow_actor_failures();
  world.on_fatal = std::bind_front(&fault_injector::on_fatal, this);
}

fault_injector::~fault_injector() {
  world_.on_fatal = nullptr;
  forbid_actor_failures();
}

void fault_injector::strike() { strike(world_.below(world_.servers.size())); }

void fault_injector::restart(size_t node) {
  const rare_path kind = world_.below(2) == 0 ? rare_path::kill : rare_path::clean_restart;
  if (world_.servers[node]) begin(kind, node, world_.up_to(200ms));
}

void fault_injector::on_transfer(size_t node) {
  if (has_ended_ || kinds_.empty() || transfer_faults_left_ == 0 || world_.below(2) == 0) return;
  --transfer_faults_left_;
  ++world_.paths[rare_path::fault_in_transfer];
  end_after(world_.up_to(25ms), [this, node] { world_.below(2) == 0 ? strike(node) : strike(); });
}

void fault_injector::end() {
  // A node that has just come back begins its transfers a moment later.
  const nanos aftermath = shape_.replicas > 1 ? 100ms : 0ms;
  do
    world_.run_until(std::max(world_.time, calm_from_ + aftermath));
  while (world_.time < calm_from_);
  has_ended_ = true;
  // A round of the scrubbers, or the next attempt to store a configuration.
  if (!damaged_.empty() || !filled_.empty() || !erring_.empty()) world_.run_until(world_.time + 5s);
  forget_repaired_damage();
}

void fault_injector::strike(size_t node) {
  if (kinds_.empty()) return;
  // Shorter than any timeout, or longer than a failover after silence.
  const nanos duration = world_.up_to(world_.below(2) == 0 ? 100ms : 4s);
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
  restarted_by_ = std::max(restarted_by_, world_.time + duration);
  end_after(duration, [this, node, life = world_.servers[node].get()] {
    if (life != nullptr && life->is_up()) world_.kill(node);
    if (world_.servers[node]) return;
    world_.trace(host_of_node(node), "starts");
    if (shape_.is_in_memory) ++losses_[node];
    storage::test::faulty_file_system& files = world_.hosts[node].disk.files();
    files.space = files.fail_sync_after = files.drop_sync_after = UINT64_MAX;
    world_.start(node);
    if (forgetful_.contains(node)) look_for_doubt(node, 25);
  });
}

void fault_injector::begin(rare_path kind, size_t node, nanos duration) {
  simulated_server& server = *world_.servers[node];
  simulated_host& host = world_.hosts[node];
  if (kind == rare_path::crash_in_disk_call) return crash_in_disk_call(node, duration);
  if (kind == rare_path::power_cut) return cut_power(node, duration);
  if (kind == rare_path::empty_disk) return wipe(node, duration);
  if (kind == rare_path::old_store) return return_to_copy(node, duration);
  if (kind == rare_path::damaged_log) return damage_log(node, duration);
  if (kind >= rare_path::flipped_stream && kind <= rare_path::damaged_catalog)
    return damage_files(kind, node, duration);
  if (kind >= rare_path::failed_stream && kind <= rare_path::failed_meta)
    return server.process.after(0ns, [this, kind, &server] { fail_actors(kind, server); });
  if (kind == rare_path::full_disk) return fill_disk(node, duration);
  if (kind == rare_path::hanging_disk) return hang_disk(node, 3 * duration);
  if (kind == rare_path::disk_errors) return fail_syncs(node, duration);
  if (kind == rare_path::node_at_limit) return exceed_limits(node, 2 * duration);
  if (kind == rare_path::shifting_majority) return shift_majority(node, duration);
  if ((kind == rare_path::kill || kind == rare_path::clean_restart) && !may_restart(node)) return;
  note(kind, node);
  switch (kind) {
  case rare_path::kill:
    world_.kill(node);
    return restart_after(duration, node);
  case rare_path::clean_restart:
    server.finish_streams();
    stop_cleanly(server);
    return restart_after(duration, node);
  case rare_path::pause:
    return pause(server, duration);
  case rare_path::clock_step:
    host.wall_offset = (world_.up_to(4s) - 2s) * (world_.below(2) == 0 ? 1 : 1000);
    return;
  case rare_path::slow_disk:
    host.disk_delay = world_.up_to(400ms);
    calm_from_ =
        std::max(calm_from_, world_.time + duration + 8 * host.disk_delay); // its last step
    return end_after(duration, [&host] { host.disk_delay = simulated_host::usual_disk_delay; });
  case rare_path::slow_route:
    return slow_down_routes(server, 2 * duration);
  case rare_path::region_cut_off:
    return cut_off_region(node / jetstream_shape::region_size, 2 * duration);
  default:
    return part(kind, node, duration);
  }
}

/// Half of the time it wakes up behind a silent partition, and takes itself for a leader still.
void fault_injector::pause(simulated_server& server, nanos duration) {
  const bool is_cut_off = shape_.replicas > 1 && world_.below(2) == 0;
  if (is_cut_off) duration = std::max<nanos>(duration, 2200ms); // the others elect leaders
  server.process.pause();
  end_after(duration, [&server] { server.process.resume(); });
  if (!is_cut_off) return;
  end_after(duration, [this, node = server.node] { on_stale_node(node); });
  for (size_t other = 0; other < shape_.nodes; ++other) {
    world_.stall(server.node, other);
    world_.stall(other, server.node);
  }
  end_after(duration + world_.up_to(1500ms), [this] { world_.heal(); });
}

/// Of this node, and half of the time of others too.
void fault_injector::cut_power(size_t node, nanos duration) {
  const uint64_t others = world_.below(2) == 0 ? 0 : world_.below(UINT64_MAX);
  for (size_t one = 0; one < world_.servers.size(); ++one) {
    if (one != node && (others >> one & 1) == 0) continue;
    if (!may_lose_power(one)) continue;
    note(rare_path::power_cut, one);
    world_.cut_power(one);
    restart_after(one == node ? duration : world_.up_to(duration), one);
  }
}

/// Between a write and its sync, where no event ends.
void fault_injector::crash_in_disk_call(size_t node, nanos duration) {
  if (!may_lose_power(node)) return;
  restart_after(duration, node);
  world_.hosts[node].disk.crash_after(world_.below(16), [this, node] {
    note(rare_path::crash_in_disk_call, node);
    if (world_.below(3) == 0) world_.kill(node);
    else world_.cut_power(node);
  });
}

/// Most of that kind on this server, within their budgets of restarts.
void fault_injector::fail_actors(rare_path kind, simulated_server& server) {
  constexpr size_t most_per_node = 4;
  const bool is_stream = kind == rare_path::failed_stream;
  if (has_ended_ || !server.is_up() || (is_stream && !may_restart(server.node))
      || ++failures_[{server.node, kind}] > most_per_node)
    return;
  // The node looks healthy until its manager has heard of the failure.
  if (is_stream && shape_.is_in_memory) restarted_by_ = std::max(restarted_by_, world_.time + 5s);
  const char* name = is_stream ? "stream" : kind == rare_path::failed_meta ? "meta" : "consumer";
  for (reactor_index r = 0; r < server.reactors.drivers.size(); ++r)
    server.reactors.on_input(r, [&] {
      if (fail_actors_here(name, [this] { return world_.below(4) != 0; }) > 0)
        note(kind, server.node);
    });
  end_after(kind == rare_path::failed_meta ? 1s : 0s, [] {});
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

/// To between 4 KB/s and 1 MB/s, in both directions.
void fault_injector::slow_down_routes(const simulated_server& server, nanos duration) {
  const nanos time_per_byte = 1us * (1 << world_.below(9));
  for (simulated_end* const own : world_.open_ends(server))
    for (simulated_end* const end : {own, own->other}) {
      end->time_per_byte = time_per_byte;
      end->slow_until = world_.time + duration;
    }
  end_after(duration, [] {});
}

void fault_injector::cut_off_region(size_t region, nanos duration) {
  const bool is_silent = world_.below(2) == 0;
  for (size_t a = 0; a < shape_.nodes; ++a)
    for (size_t b = 0; b < shape_.nodes; ++b) {
      if ((a / jetstream_shape::region_size == region)
          == (b / jetstream_shape::region_size == region))
        continue;
      if (is_silent) world_.stall(a, b);
      else world_.part(a, b, false);
    }
  end_after(duration, [this] { world_.heal(); });
}

// -- nodes that forget ----------------------------------------------------------------------------

bool fault_injector::may_forget(size_t node) {
  if (!is_any_restarting() && check_health(world_, shape_).empty()) {
    was_healthy_ = true;
    forgetful_ = damaged_;
  }
  if (was_healthy_ && forgetful_.size() < (shape_.replicas - 1) / 2) forgetful_.insert(node);
  return forgetful_.contains(node);
}

void fault_injector::wipe(size_t node, nanos duration) {
  if (!may_forget(node)) return;
  note(rare_path::empty_disk, node);
  world_.kill(node);
  world_.hosts[node].disk = simulated_disk{world_.below(UINT64_MAX)};
  ++losses_[node];
  restart_after(duration, node);
}

/// The node runs on after the copy while a second one lags, and returns to it while a third is cut
/// off. Without a witness confirmed messages may be lost, so `fork_test.cpp` has that case.
void fault_injector::return_to_copy(size_t node, nanos duration) {
  if (!may_forget(node)) return;
  world_.kill(node);
  restart_after(world_.up_to(10ms), node);
  end_after(1500ms, [this, node, duration, copy = copy_store(world_, node)] {
    if (!may_forget(node)) return;
    isolate((node + 1) % shape_.nodes, duration);
    end_after(duration, [this, node, copy] {
      if (!may_forget(node) || !is_known_as_old(world_, node, copy)) return;
      note(rare_path::old_store, node);
      put_store_back(world_, node, copy);
      restored_.insert(node);
      ++losses_[node];
      restart_after(world_.up_to(10ms), node);
      isolate((node + 2) % shape_.nodes, world_.up_to(3s));
    });
  });
}

void fault_injector::damage_log(size_t node, nanos duration) {
  if (!may_forget(node)) return;
  note(rare_path::damaged_log, node);
  world_.cut_power(node);
  restart_after(duration, node);
  storage::test::faulty_file_system& files = world_.hosts[node].disk.files();
  std::vector<std::string> parts = files.paths();
  std::erase_if(parts, [](const std::string& path) { return path.find("/log/") == path.npos; });
  if (!parts.empty()) files.flip(parts[world_.below(parts.size())], world_.below(UINT64_MAX));
}

void fault_injector::damage_files(rare_path kind, size_t node, nanos duration) {
  if (!may_forget(node)) {
    if (damaged_.empty()) return;
    node = *damaged_.begin();
  }
  note(kind, node);
  damaged_.insert(node);
  if (kind != rare_path::rotten_segment) {
    world_.cut_power(node);
    restart_after(duration, node);
  }
  std::vector<std::string> paths = world_.hosts[node].disk.files().paths();
  std::erase_if(paths, [kind](const std::string& path) {
    if (kind == rare_path::damaged_catalog) return !path.ends_with("/catalog");
    return path.find("/streams/") == path.npos
           || (kind == rare_path::rotten_segment && !path.ends_with(".seg"));
  });
  for (uint64_t count = 1 + world_.below(8); count > 0 && !paths.empty(); --count)
    damage_file(kind, node, paths[world_.below(paths.size())]);
}

void fault_injector::damage_file(rare_path kind, size_t node, const std::string& path) {
  storage::test::faulty_file_system& files = world_.hosts[node].disk.files();
  const auto bytes = storage::read_file(files, path);
  if (!bytes) return;
  const uint64_t at = world_.below(bytes->find_last_not_of('\0') + 2);
  world_.trace(host_of_node(node), "damage to " + path + " at " + std::to_string(at));
  damage& done = damages_.emplace_back(node, path, "", kind == rare_path::cut_stream);
  if (path.ends_with("/meta")) ++losses_[node];
  if (done.is_cut) {
    static_cast<void>(world_.below(4) == 0 ? files.remove(path)
                                           : (*files.open(path))->truncate(at));
    files.kill();
  } else {
    files.flip(path, 8 * at + world_.below(8));
  }
  if (const std::string* left = files.bytes_of(path)) done.bytes = left->substr(0, at + 1);
}

void fault_injector::forget_repaired_damage() {
  if (damages_.empty() || is_any_restarting() || !check_health(world_, shape_).empty()) return;
  std::erase_if(damages_, [this](const damage& one) {
    const std::string* now = world_.hosts[one.node].disk.files().bytes_of(one.path);
    return now == nullptr || (one.is_cut ? *now != one.bytes : !now->starts_with(one.bytes));
  });
}

void fault_injector::fill_disk(size_t node, nanos duration) {
  note(rare_path::full_disk, node);
  filled_.insert(node);
  simulated_host& host = world_.hosts[node];
  host.disk.files().space = world_.below(2) == 0 ? 0 : host.disk.files().used();
  end_after(duration, [&host] { host.disk.files().space = UINT64_MAX; });
}

/// Of this node, and sometimes of all.
void fault_injector::hang_disk(size_t node, nanos duration) {
  const bool hits_all = world_.below(4) == 0;
  for (size_t one = 0; one < world_.hosts.size(); ++one) {
    if (one != node && !hits_all) continue;
    note(rare_path::hanging_disk, one);
    ++world_.hosts[one].disk_hangs;
    end_after(duration, [this, one] { --world_.hosts[one].disk_hangs; });
  }
}

/// Either all syncs fail, or one drops its bytes as Linux does. A later power cut then shows
/// whether the server has trusted the next sync.
void fault_injector::fail_syncs(size_t node, nanos duration) {
  if (!may_restart(node)) return;
  note(rare_path::disk_errors, node);
  erring_.insert(node);
  storage::test::faulty_file_system& files = world_.hosts[node].disk.files();
  (world_.below(2) == 0 ? files.fail_sync_after : files.drop_sync_after) = files.calls();
  // A pause or a hang may put the server's end off.
  if (shape_.is_in_memory) restarted_by_ = std::max(restarted_by_, world_.time + duration + 20s);
  end_after(duration, [this, node] {
    storage::test::faulty_file_system& now = world_.hosts[node].disk.files();
    now.fail_sync_after = now.drop_sync_after = UINT64_MAX;
  });
}

bool fault_injector::on_stopped_stream(size_t node) {
  if (erring_.contains(node)) restart_after(world_.up_to(4s), node);
  return erring_.contains(node);
}

/// Plays the node actor and the service manager.
void fault_injector::on_fatal(size_t node, const std::string& why) {
  if (!erring_.contains(node)) return world_.fail(host_of_node(node) + " stops: " + why);
  note(rare_path::exit_for_log, node);
  world_.servers[node]->finish_streams();
  stop_cleanly(*world_.servers[node]);
  restart_after(world_.up_to(1s), node);
}

/// As by streams of their own, on this node and half of the time on others too: just, beyond the
/// grace of a follower, or beyond its overdraft.
void fault_injector::exceed_limits(size_t node, nanos duration) {
  constexpr std::array<int64_t, 4> excesses{-500, 1, 16 << 20, 128 << 20};
  const uint64_t others = world_.below(2) == 0 ? 0 : world_.below(UINT64_MAX);
  for (size_t one = 0; one < world_.servers.size(); ++one) {
    if ((one != node && (others >> one & 1) == 0) || !world_.servers[one]) continue;
    const auto usage = world_.servers[one]->streams.usage();
    if (!usage) continue;
    note(rare_path::node_at_limit, one);
    filled_.insert(one);
    const int64_t excess = excesses.at(world_.below(excesses.size()));
    if (const auto volume = usage->disk.volume; volume && world_.below(3) == 0) {
      const int64_t ballast = std::max<int64_t>(volume->room() + excess, 0);
      volume->owed += ballast;
      end_after(duration, [volume, ballast] { volume->owed -= ballast; });
      continue;
    }
    for (jetstream::storage_meter* meter : {&usage->disk, &usage->memory}) {
      const int64_t ballast = std::max<int64_t>(meter->limit - meter->used + excess, 0);
      meter->used += ballast;
      end_after(duration, [usage, meter, ballast] { meter->used -= ballast; });
    }
  }
}

bool fault_injector::is_damaged(size_t node, std::string_view path) const {
  return std::ranges::any_of(
      damages_, [&](const damage& one) { return one.node == node && one.path == path; });
}

bool fault_injector::has_damaged_with_index(size_t node, std::string_view text) const {
  return std::ranges::any_of(damages_, [&](const damage& one) {
    const std::string& path = one.path;
    const size_t slash = path.rfind('/');
    const uint64_t number = storage::file_number(std::string_view{path}.substr(slash + 1), ".seg");
    const storage::stream_files stream{nullptr, path.substr(0, slash), nullptr};
    return one.node == node && number > 0 && text.contains(path)
           && is_damaged(node, stream.index_path(number));
  });
}

bool fault_injector::has_damaged_index_of(size_t node, std::string_view text) const {
  const size_t from = text.find('/'), to = text.find(".seg");
  if (from == text.npos || to == text.npos || to < from) return false;
  const std::string_view path = text.substr(from, to - from + std::string_view{".seg"}.size());
  const size_t slash = path.rfind('/');
  const storage::stream_files stream{nullptr, std::string{path.substr(0, slash)}, nullptr};
  return is_damaged(node, stream.index_path(storage::file_number(path.substr(slash + 1), ".seg")));
}

bool fault_injector::explains(size_t node, std::string_view text) const {
  const auto says = [text](std::string_view part) { return text.find(part) != text.npos; };
  if (cold && cold->explains(text)) return true;
  if (!failures_.empty() && says(injected_failure().what())) return true;
  if ((failures_.contains({node, rare_path::failed_stream}) || erring_.contains(node))
      && says("is tried again: the stream failed"))
    return true;
  if (restored_.contains(node) && !says("has forked")
      && (says("on an old copy of its store:") || says("/quarantine/")))
    return true;
  if (says("has lost messages, and so has its index") && has_damaged_with_index(node, text))
    return true;
  if (says(".list is damaged, and is fetched anew")
      && std::ranges::any_of(damages_, [&](const damage& one) {
           return one.node == node && one.path.ends_with(".list") && says(one.path);
         }))
    return true;
  // A segment without messages may go before its index has been read for the last time.
  if (says("is gone, and its index cannot be read") && has_damaged_index_of(node, text))
    return true;
  if (says("a majority of its replicas")) return !filled_.empty() || !erring_.empty();
  if (erring_.contains(node)
      && (says("input/output error") || says("no space") || says("disk is full")))
    return true;
  return (filled_.contains(node) && (says("no space") || says("disk is full")))
         || (std::ranges::contains(damages_, node, &damage::node)
             && (says("/quarantine/") || says("differs from its group")
                 || says("file of the catalog") || says("has lost writes that were not synced")));
}

/// One node misses some writes. Then a second one forgets them, while a third is cut off.
void fault_injector::shift_majority(size_t lagging, nanos duration) {
  const size_t size = world_.servers.size(), step = 1 + world_.below(size - 1);
  const size_t forgetting = (lagging + step) % size;
  const size_t knowing = (lagging + 1 + (step + world_.below(size - 2)) % (size - 1)) % size;
  if (!may_forget(forgetting)) return;
  note(rare_path::shifting_majority, lagging);
  isolate(lagging, duration);
  end_after(duration, [this, forgetting, knowing] {
    wipe(forgetting, world_.up_to(10ms));
    isolate(knowing, 1s + world_.up_to(3s));
  });
}

void fault_injector::isolate(size_t node, nanos duration) {
  for (size_t other = 0; other < world_.servers.size(); ++other)
    world_.part(node, other, false);
  end_after(duration, [this] { world_.heal(); });
}

void fault_injector::look_for_doubt(size_t node, int times) {
  world_.after(10ms, [this, node, times] {
    if (!world_.servers[node] || times == 0) return;
    if (has_replica_in_doubt(*world_.servers[node])) ++world_.paths[rare_path::doubt];
    else look_for_doubt(node, times - 1);
  });
}

} // namespace troupe::test
