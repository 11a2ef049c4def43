// Threads for work that waits for others, such as web servers: made as they are needed, so that whoever
// waits holds up nobody while there are fewer than `most_threads` of his kind.
//
// Thread: any. What waits for a thread is bounded. Jobs must not throw; they look at `stopping` to end
// soon. On a `machine_port` each job is a step, and a pool of one thread keeps the order of each owner.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <thread>
#include <vector>

#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/thread_bell.hpp"
#include "protocol/fair_share.hpp"

namespace troupe {

class wait_pool {
public:
  explicit wait_pool(size_t most_threads = 64, size_t most_waiting = 4096, const char* name = "worker")
      : most_threads_(most_threads), most_waiting_(most_waiting), name_(name) {}
  ~wait_pool() { stop(); }
  wait_pool(const wait_pool&) = delete;
  wait_pool& operator=(const wait_pool&) = delete;

  /// False: too many wait, there is no thread for it, or it has stopped; the job will not run.
  /// Owners take turns, and each has a share of the places.
  bool run(std::function<void()> job, std::string_view owner = {});
  /// Jobs that wait never run; returns when those under way have ended. Not from a job.
  void stop();
  const std::atomic<bool>& stopping() const { return stopping_; }

private:
  void work();
  std::chrono::nanoseconds step();

  const size_t most_threads_, most_waiting_;
  const char* const name_;  // of its threads
  thread_bell work_there_;
  std::mutex mutex_;  // of what follows
  fair_queue<std::function<void()>> waiting_;
  std::vector<std::thread> threads_;
  std::unique_ptr<machine_thread> on_machine_;  // in place of threads_
  size_t idle_ = 0;
  size_t asleep_ = 0;  // the idle threads for which nobody has rung
  std::atomic<bool> stopping_{false};
};

} // namespace troupe
