#include "storage/files/sync_meter.hpp"

#include <algorithm>
#include <cerrno>
#include <vector>

namespace troupe::storage {
namespace {

std::chrono::seconds second_of(sync_meter::time_point time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch());
}

result<std::chrono::nanoseconds> median_sync_time(file& probe) {
  using clock = std::chrono::steady_clock;
  const std::string block(4096, 'p');
  const auto sync_block = [&]() -> result<std::chrono::nanoseconds> {
    if (auto done = write_part(probe, 0, block); !done) return done.error();
    const clock::time_point began = clock::now();
    if (auto done = probe.sync_data(); !done) return done.error();
    return std::chrono::nanoseconds{clock::now() - began};
  };
  // The first one also allocates the block, which segments do ahead of their writes.
  if (auto first = sync_block(); !first) return first;
  const clock::time_point until = clock::now() + std::chrono::milliseconds(50);
  std::vector<std::chrono::nanoseconds> times;
  do {
    auto took = sync_block();
    if (!took) return took;
    times.push_back(*took);
  } while (times.size() < 5 && clock::now() < until);
  std::ranges::sort(times);
  return times[times.size() / 2];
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

result<std::chrono::nanoseconds> probe_sync_time(file_system& files, const std::string& directory) {
  const std::string path = directory + "/sync.probe";
  const auto probe = files.create(path);
  if (!probe) return probe.error();
  auto time = median_sync_time(**probe);
  if (auto removed = files.remove(path); !removed) return removed.error();
  return time;
}

} // namespace troupe::storage
