#include "actors/jetstream/commit/commit_thread.hpp"

#include <utility>

namespace troupe::jetstream {

void commit_thread::submit(std::shared_ptr<write_lane> lane, commit_unit unit) {
  std::unique_lock lock(mutex_);
  ++submitted_;
  waiting_.push_back({std::move(lane), std::move(unit)});
  if (waiting_.size() > 1) return;
  lock.unlock(); // or the thread wakes only to wait for it
  there_is_work_.notify_one();
}

void commit_thread::drain() {
  std::unique_lock lock(mutex_);
  work_is_done_.wait(lock, [this, wanted = submitted_] { return done_ >= wanted; });
}

void commit_thread::stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  there_is_work_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void commit_thread::on_no_space() {
  reserve_.on_no_space();
  const std::lock_guard lock(mutex_);
  there_is_work_.notify_one();
}

void commit_thread::on_streams_opened() {
  if (space_.taken_bytes() == 0) return;
  reserve_.grow(space_.taken_bytes());
  const std::lock_guard lock(mutex_);
  there_is_work_.notify_one();
}

bool commit_thread::await(std::vector<entry>& jobs) {
  std::unique_lock lock(mutex_);
  done_ = submitted_ - waiting_.size();
  work_is_done_.notify_all();
  if (waiting_.empty() && !stopping_) {
    const disk_chores::time_point due = chores_.next_due();
    if (due == disk_chores::time_point::max()) there_is_work_.wait(lock);
    else there_is_work_.wait_until(lock, due);
  }
  if (waiting_.empty() && stopping_) {
    done_ = UINT64_MAX;
    return false;
  }
  jobs.swap(waiting_);
  return true;
}

void commit_thread::work() {
  for (std::vector<entry> jobs; await(jobs); jobs.clear()) {
    for (std::span<entry> rest = jobs; !rest.empty();) {
      const std::size_t size = group_size(rest);
      commit(rest.first(size));
      rest = rest.subspan(size);
    }
    const auto now = std::chrono::steady_clock::now();
    if (!jobs.empty()) chores_.after_commit(now);
    chores_.advance(now);
  }
  chores_.finish();
}

std::size_t commit_thread::group_size(std::span<entry> jobs) const {
  std::size_t size = 0;
  for (std::size_t lanes = 0; size < jobs.size() && lanes < most_lanes_; ++size)
    if (!std::exchange(jobs[size].lane->is_in_group, true)) ++lanes;
  for (const entry& one : jobs.first(size))
    one.lane->is_in_group = false;
  return size;
}

void commit_thread::commit(std::span<entry> jobs) {
  group_.clear();
  for (const entry& one : jobs)
    group_.push_back({&one.lane->jobs, one.unit.messages.get(), one.unit.consumers.get()});
  storage::commit_group(group_, &journal_, &reserve_);
  for (std::size_t i = 0; i < jobs.size(); ++i)
    jobs[i].lane->on_unit_done(std::move(jobs[i].unit), group_[i].how);
}

} // namespace troupe::jetstream
