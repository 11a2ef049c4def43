// The threads that carry out the manager's disk jobs. Accounts take turns at them. Where the system
// gives no thread, a job runs on the caller's.
//
// Thread: the manager's.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>

#include "actors/fetch/wait_pool.hpp"
#include "actors/jetstream/manager/disk_job.hpp"
#include "actors/jetstream/manager/shared_places.hpp"

namespace troupe::jetstream {

class disk_pool {
public:
  explicit disk_pool(const manager_parts& parts);

  /// Finished jobs go there from now on, on any thread. Call it while no job is under way.
  void connect(std::function<void(disk_job_ptr)> to_manager) {
    to_manager_ = std::move(to_manager);
  }
  /// Before `connect`, at the start of the node: waits for the next finished job.
  disk_job_ptr await();

  void submit(const disk_job_ptr& job);
  /// Call it for each finished job.
  void release(const disk_job& job);
  /// Once a burst of jobs is over: its threads would keep their stacks and heaps.
  void end_spare_threads();

private:
  void start_jobs();
  void run(disk_job_ptr job);

  const manager_parts& parts_;
  const std::size_t most_threads_;
  shared_places<disk_job_ptr> turns_{most_threads_};
  std::size_t running_ = 0, most_running_ = 0;
  std::function<void(disk_job_ptr)> to_manager_;
  std::mutex mutex_; // of the next two
  std::condition_variable has_finished_;
  std::deque<disk_job_ptr> finished_;
  std::optional<wait_pool> threads_; // last: its jobs use the rest
};

} // namespace troupe::jetstream
