#include "actors/jetstream/manager/disk_pool.hpp"

#include <algorithm>
#include <utility>

#include "actors/reactor/processors.hpp"

namespace troupe::jetstream {

disk_pool::disk_pool(const manager_parts& parts)
    : parts_(parts), most_threads_(std::clamp<std::size_t>(
                         3 * static_cast<std::size_t>(usable_processors()), 24, 48)) {}

void disk_pool::submit(const disk_job_ptr& job) {
  turns_.push(job->account, job);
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
    threads_.reset();
}

void disk_pool::start_jobs() {
  while (std::optional<disk_job_ptr> job = turns_.pop()) {
    most_running_ = std::max(most_running_, ++running_);
    auto work = [this, job = std::move(*job)]() mutable { run(std::move(job)); };
    if (machine_port::current == nullptr) {
      if (!threads_) threads_.emplace(most_threads_, most_threads_, "stream-files");
      if (!threads_->run(work)) work();
    } else if (to_manager_) {
      machine_port::current->run_on_thread(std::move(work));
    } else {
      work();
    }
  }
}

void disk_pool::run(disk_job_ptr job) {
  carry_out(parts_, *job);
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
