#include "storage/files/sync_meter.hpp"

#include <algorithm>
#include <cerrno>
#include <vector>

namespace troupe::storage {
namespace {

std::chrono::seconds second_of(sync_meter::time_point time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch());
}

result<probed_syncs> time_syncs(file& probe) {
  using clock = std::chrono::steady_clock;
  constexpr uint64_t rounds = 5, distance = 16 * file::page_bytes;
  const std::string block(file::page_bytes, 'p');
  std::vector<std::chrono::nanoseconds> fresh, again;
  const auto sync_block = [&](uint64_t offset, auto& times) -> result<void> {
    if (auto done = write_part(probe, offset, block); !done) return done;
    const clock::time_point began = clock::now();
    if (auto done = probe.sync_data(); !done) return done;
    times.emplace_back(clock::now() - began);
    return {};
  };
  if (auto done = probe.allocate(0, rounds * distance); !done) return done.error();
  if (auto done = probe.sync_data(); !done) return done.error();
  const clock::time_point until = clock::now() + std::chrono::milliseconds(50);
  for (uint64_t round = 0; round < rounds && (round == 0 || clock::now() < until); ++round)
    for (auto* times : {&fresh, &again})
      if (auto done = sync_block(round * distance, *times); !done) return done.error();
  std::ranges::sort(again);
  // Other work only adds time, so the fastest syncs tell most. One round proves too little.
  const bool is_equal = again.size() > 1 && std::ranges::min(fresh) * 10 < again.front() * 11;
  return probed_syncs{again[again.size() / 2], !is_equal};
}

} // namespace

void sync_meter::add(time_point began, time_point ended) {
  const std::chrono::nanoseconds took = ended - began;
  const std::chrono::seconds number = second_of(ended);
  const std::lock_guard lock(mutex_);
  for (size_t i = 0; i < sync_figures::bounds_us.size(); ++i)
    if (took <= std::chrono::microseconds(sync_figures::bounds_us[i])) ++totals_.at_most[i];
  one_second& second = seconds_[static_cast<size_t>(number.count()) % seconds_.size()];
  if (second.number != number) second = {number, {}, {}};
  for (sync_sum* sum : {&totals_.all, &second.syncs}) {
    ++sum->count;
    sum->time += took;
  }
  // Syncs of several threads overlap.
  if (ended <= busy_until_) return;
  second.busy += ended - std::max(began, busy_until_);
  busy_until_ = ended;
}

sync_figures sync_meter::figures(time_point now) const {
  const std::lock_guard lock(mutex_);
  sync_figures out = totals_;
  for (const one_second& second : seconds_) {
    if (second_of(now) - second.number >= sync_figures::window) continue;
    out.recent.count += second.syncs.count;
    out.recent.time += second.syncs.time;
    out.recent_busy += second.busy;
  }
  out.recent_busy = std::min<std::chrono::nanoseconds>(out.recent_busy, sync_figures::window);
  return out;
}

sync_meter& disk_syncs() {
  static sync_meter meter;
  return meter;
}

timed_sync::~timed_sync() {
  const int number = errno;
  disk_syncs().add(began_, std::chrono::steady_clock::now());
  errno = number;
}

result<probed_syncs> probe_sync_time(file_system& files, const std::string& directory) {
  const std::string path = directory + "/sync.probe";
  const auto probe = files.create(path);
  if (!probe) return probe.error();
  auto time = time_syncs(**probe);
  if (auto removed = files.remove(path); !removed) return removed.error();
  return time;
}

} // namespace troupe::storage
