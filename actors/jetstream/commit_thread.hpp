// The thread that writes for all streams of the server.
//
// It takes all jobs that wait, writes them, syncs them, and only then tells their streams: what
// comes in during a sync is written with the next one, so a lone message waits for one sync, and
// thousands share one.
//
// Thread: `submit` on any; the rest on the thread that owns the service.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "protocol/result.hpp"
#include "storage/consumer_log.hpp"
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
  /// Called instead if `on_unit_done` is empty.
  std::function<void(std::shared_ptr<storage::write_job>, const result<void>&)> on_done;
  bool failed = false; // only for the commit thread
};

class commit_thread {
public:
  commit_thread() : thread_([this] { work(); }) {}
  ~commit_thread() { stop(); }
  commit_thread(const commit_thread&) = delete;
  commit_thread& operator=(const commit_thread&) = delete;

  void submit(std::shared_ptr<write_lane> lane, commit_unit unit);
  void submit(std::shared_ptr<write_lane> lane, std::shared_ptr<storage::write_job> job) {
    submit(std::move(lane), commit_unit{0, std::move(job), nullptr});
  }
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
  static void commit(std::vector<entry>& jobs);

  std::mutex mutex_; // of what follows
  std::condition_variable there_is_work_;
  std::vector<entry> waiting_;
  std::condition_variable work_is_done_;
  std::uint64_t submitted_ = 0, done_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

} // namespace troupe::jetstream
