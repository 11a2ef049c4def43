#include "storage/files/sync_round.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <memory>
#include <mutex>
#include <utility>

#include "protocol/rollback.hpp"

namespace troupe::storage {
namespace {

/// A late helper finds all files taken, and touches none of them.
struct sync_round {
  explicit sync_round(std::span<file* const> all)
      : files(all), results(all.size(), error{errc::io_failed, "a sync has thrown"}),
        unfinished(all.size()) {}

  void work() {
    for (size_t i = next++; i < files.size(); i = next++) {
      const rollback finish([this] { count_down(); });
      try {
        results[i] = sync_without_throwing(*files[i]);
      } catch (const std::exception&) { // NOLINT(bugprone-empty-catch): the result is an error
      }
    }
  }

  void count_down() {
    const std::lock_guard lock{mutex};
    if (--unfinished == 0) has_ended.notify_one();
  }

  void wait() {
    std::unique_lock lock{mutex};
    has_ended.wait(lock, [this] { return unfinished == 0; });
  }

  const std::span<file* const> files;
  std::vector<result<void>> results;
  std::atomic<size_t> next{0};
  std::mutex mutex; // of what follows; the thread sanitizer does not see the wait of a std::latch
  std::condition_variable has_ended;
  size_t unfinished;
};

} // namespace

std::vector<result<void>> sync_side_by_side(std::span<file* const> all, const sync_helper& helper) {
  const auto round = std::make_shared<sync_round>(all);
  if (all.size() > 1)
    for (file* one : all)
      one->begin_sync();
  try {
    for (size_t i = 1; helper && i < std::min(all.size(), max_parallel_syncs); ++i)
      helper([round] { round->work(); });
  } catch (const std::exception&) { // NOLINT(bugprone-empty-catch): fewer threads do the work
  }
  round->work();
  round->wait();
  return std::move(round->results);
}

} // namespace troupe::storage
