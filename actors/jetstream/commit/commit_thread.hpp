// The thread that writes for all streams of the server.
//
// It takes all jobs that wait, writes them, syncs them, and only then tells their streams: what
// comes in during a sync is written with the next one, so a lone message waits for one sync, and
// thousands share one.
//
// Thread: `submit` on any; the rest on the thread that owns the service.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/consumer_log.hpp"
#include "storage/journal.hpp"
#include "storage/write_job.hpp"

namespace troupe::jetstream {

/// The disk work of one turn of a stream. Either job may be null.
struct commit_unit {
  std::uint64_t number = 0;
  std::shared_ptr<storage::write_job> messages;
  std::shared_ptr<storage::consumer_job> consumers;
};

/// The jobs of one stream, until one of them fails: all later ones are left out then.
struct write_lane {
  /// Called on the commit thread for each unit in turn; nothing: it is committed.
  std::function<void(commit_unit, const result<void>&)> on_unit_done;
  bool failed = false;      // only for the commit thread
  bool is_in_group = false; // the same
};

class commit_thread {
public:
  /// Without a journal each file has its own sync.
  explicit commit_thread(std::unique_ptr<storage::journal> journal = nullptr)
      : journal_(std::move(journal)), thread_([this] { work(); }) {}
  ~commit_thread() { stop(); }
  commit_thread(const commit_thread&) = delete;
  commit_thread& operator=(const commit_thread&) = delete;

  void submit(std::shared_ptr<write_lane> lane, commit_unit unit);
  /// Waits until all that was submitted before is done. Any thread that may wait.
  void drain();
  /// Returns when all that was submitted has been written.
  void stop();

private:
  struct entry {
    std::shared_ptr<write_lane> lane;
    commit_unit unit;
    result<void> how{};
  };

  void work();
  static std::size_t group_size(std::span<entry> jobs);
  void commit(std::span<entry> jobs);

  /// Of one group commit, which has all their files open.
  static constexpr std::size_t max_lanes = 128;

  std::unique_ptr<storage::journal> journal_;
  std::mutex mutex_; // of what follows
  std::condition_variable there_is_work_;
  std::vector<entry> waiting_;
  std::condition_variable work_is_done_;
  std::uint64_t submitted_ = 0, done_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

} // namespace troupe::jetstream
