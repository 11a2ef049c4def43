// The threads that carry out the manager's disk jobs. Accounts take turns at them. An exception
// becomes the job's result. If the system gives no thread, a job runs on the manager's, since a
// refusal would leave its stream offline.
//
// Thread: the manager's.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>

#include "actors/jetstream/manager/disk_job.hpp"
#include "actors/jetstream/manager/shared_places.hpp"
#include "actors/workers/work_lane.hpp"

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
  static constexpr lane_id files_lane{"stream-files"};

  void start_jobs();
  lane_job lane_job_of(disk_job_ptr job);
  void finish(disk_job_ptr job);

  const manager_parts& parts_;
  const std::size_t most_threads_;
  shared_places<disk_job_ptr> turns_{most_threads_};
  std::size_t running_ = 0, most_running_ = 0;
  std::function<void(disk_job_ptr)> to_manager_;
  std::mutex mutex_; // of the next two
  std::condition_variable has_finished_;
  std::deque<disk_job_ptr> finished_;
  std::optional<work_lane> lane_; // last: its jobs use the rest
};

} // namespace troupe::jetstream
