// How long the disk takes to sync a file.
//
// Any thread; the lock is held for one update or one copy. The time is an argument.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

struct sync_sum {
  uint64_t count = 0;
  std::chrono::nanoseconds time{};

  std::chrono::nanoseconds mean() const {
    return count == 0 ? time : time / static_cast<int64_t>(count);
  }
};

struct sync_figures {
  static constexpr auto bounds_us =
      std::to_array<int64_t>({50, 100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000,
                              100'000, 250'000, 1'000'000});
  static constexpr std::chrono::seconds window{10};

  /// The syncs that took at most `bounds_us[i]`.
  std::array<uint64_t, bounds_us.size()> at_most{};
  sync_sum all, recent; // recent: those that ended within the window
  /// The time during which one or more of the recent syncs ran.
  std::chrono::nanoseconds recent_busy{};

  /// Of the recent syncs, or of all if there are none.
  std::chrono::nanoseconds usual_time() const { return (recent.count > 0 ? recent : all).mean(); }
};

class sync_meter {
public:
  using time_point = std::chrono::steady_clock::time_point;

  void add(time_point began, time_point ended);
  sync_figures figures(time_point now) const;

private:
  struct one_second {
    std::chrono::seconds number{};
    sync_sum syncs;
    std::chrono::nanoseconds busy{};
  };

  mutable std::mutex mutex_; // of what follows
  sync_figures totals_;
  std::array<one_second, sync_figures::window.count()> seconds_{};
  time_point busy_until_{};
};

/// The syncs of all real files of the process.
sync_meter& disk_syncs();

/// Counts its own lifetime as one sync in `disk_syncs()`. Leaves errno alone.
class timed_sync {
public:
  timed_sync() = default;
  ~timed_sync();
  timed_sync(const timed_sync&) = delete;
  timed_sync& operator=(const timed_sync&) = delete;

private:
  sync_meter::time_point began_ = std::chrono::steady_clock::now();
};

struct probed_syncs {
  std::chrono::nanoseconds time{}; // the median, for a block that was written before
  bool gains_by_zeros = true;      // a block that was only allocated takes longer
};

/// Times up to five syncs of each kind in a file in `directory`, which it removes again. On a slow
/// disk it stops after 50 ms.
result<probed_syncs> probe_sync_time(file_system& files, const std::string& directory);

} // namespace troupe::storage
