#include "actors/jetstream/manager/disk_pool.hpp"

#include <algorithm>
#include <utility>

#include "actors/reactor/processors.hpp"

namespace troupe::jetstream {

disk_pool::disk_pool(const manager_parts& parts)
    : parts_(parts),
      most_threads_(std::clamp<std::size_t>(3 * static_cast<std::size_t>(usable_processors()), 24,
                                            files_lane.spec().threads)) {}

void disk_pool::submit(const disk_job_ptr& job) {
  turns_.push(job->account, job);
  lane_board::add_waiting(files_lane, 1);
  start_jobs();
}

void disk_pool::release(const disk_job& job) {
  turns_.release(job.account);
  --running_;
  start_jobs();
}

void disk_pool::end_spare_threads() {
  constexpr std::size_t kept_threads = 2;
  if (running_ == 0 && (std::exchange(most_running_, 0) > kept_threads || !to_manager_))
    lane_.reset();
}

void disk_pool::start_jobs() {
  while (std::optional<disk_job_ptr> job = turns_.pop()) {
    most_running_ = std::max(most_running_, ++running_);
    lane_board::add_waiting(files_lane, -1);
    const lane_job whole = lane_job_of(std::move(*job));
    const auto work = [whole] { run_job(files_lane, whole); };
    if (machine_port::current == nullptr) {
      if (!lane_) lane_.emplace(files_lane);
      if (!lane_->try_run(whole)) work();
    } else if (to_manager_) {
      machine_port::current->run_on_thread(work);
    } else {
      work();
    }
  }
}

/// The manager gets the last reference, so the job's parts end on its thread.
lane_job disk_pool::lane_job_of(disk_job_ptr job) {
  const auto own = std::make_shared<disk_job_ptr>(std::move(job));
  const auto work = [this, own] {
    carry_out(parts_, **own);
    finish(std::move(*own));
  };
  const auto fail = [this, own](const error& why) {
    invariant(*own != nullptr);
    (*own)->done.how = why;
    finish(std::move(*own));
  };
  return {{(*own)->account, (*own)->name}, work, fail};
}

void disk_pool::finish(disk_job_ptr job) {
  if (to_manager_) return to_manager_(std::move(job));
  const std::lock_guard lock(mutex_);
  finished_.push_back(std::move(job));
  has_finished_.notify_one();
}

disk_job_ptr disk_pool::await() {
  invariant(running_ > 0 && !to_manager_);
  std::unique_lock lock(mutex_);
  has_finished_.wait(lock, [this] { return !finished_.empty(); });
  disk_job_ptr job = std::move(finished_.front());
  finished_.pop_front();
  return job;
}

} // namespace troupe::jetstream
