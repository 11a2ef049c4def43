// The queue and the threads of a lane. It is a member of the service whose state its jobs use, and
// so ends before that state does.
//
// Thread: any. On a `machine_port` each job is a step, and a lane of one thread keeps the order of
// each owner.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "actors/reactor/machine_port.hpp"
#include "actors/workers/lane_board.hpp"
#include "actors/workers/thread_bell.hpp"
#include "protocol/fair_share.hpp"

namespace troupe {

/// Tells a job's owner why the job has not done its work.
using failure_handler = std::function<void(const error&)>;

struct lane_job {
  job_owner owner;
  /// Ends by sending its result to the owner. A long job looks at `stopping`.
  std::function<void()> work;
  /// Runs on the lane's thread after an exception. Empty if the owner awaits no result.
  failure_handler on_failure;
};

/// Runs the job on this thread, as a job of that lane. It never throws.
void run_job(lane_id lane, const lane_job& job, const std::atomic<bool>& stopping = false);

class work_lane {
public:
  explicit work_lane(lane_id id) : id_(id) {}
  ~work_lane() { stop(); }
  work_lane(const work_lane&) = delete;
  work_lane& operator=(const work_lane&) = delete;

  /// Queues the job. Owners take turns, and each has a share of the places. Errors:
  /// `limit_exceeded` if too many wait; `unavailable` without a thread, or after `stop`.
  [[nodiscard]] result<void> try_run(lane_job job);
  /// Queues the job, or passes the refusal to its `on_failure` within this call.
  void run(lane_job job);
  /// Drops the waiting jobs, and waits for the running ones. A job must not call it.
  void stop();
  const std::atomic<bool>& stopping() const { return stopping_; }

private:
  /// Takes the job only if it succeeds.
  result<void> enqueue(lane_job& job);
  result<void> admit(const std::string& share);
  void work();
  std::chrono::nanoseconds step();

  const lane_id id_;
  thread_bell work_there_;
  std::mutex mutex_; // of what follows
  fair_queue<lane_job> waiting_;
  std::vector<std::thread> threads_;
  std::unique_ptr<machine_thread> on_machine_; // in place of threads_
  size_t idle_ = 0;
  size_t asleep_ = 0; // the idle threads for which nobody has rung
  std::atomic<bool> stopping_{false};
};

} // namespace troupe
