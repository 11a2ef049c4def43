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

void commit_thread::work() {
  std::vector<entry> jobs;
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      done_ = submitted_ - waiting_.size();
      work_is_done_.notify_all();
      there_is_work_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
      if (waiting_.empty()) {
        done_ = UINT64_MAX;
        break;
      }
      jobs.swap(waiting_);
    }
    for (std::span<entry> rest = jobs; !rest.empty();) {
      const std::size_t size = group_size(rest);
      commit(rest.first(size));
      rest = rest.subspan(size);
    }
    jobs.clear();
  }
  // If this fails, the next start replays the journal.
  if (journal_) static_cast<void>(journal_->clear());
}

std::size_t commit_thread::group_size(std::span<entry> jobs) {
  std::size_t size = 0;
  for (std::size_t lanes = 0; size < jobs.size() && lanes < max_lanes; ++size)
    if (!std::exchange(jobs[size].lane->is_in_group, true)) ++lanes;
  for (const entry& one : jobs.first(size))
    one.lane->is_in_group = false;
  return size;
}

void commit_thread::commit(std::span<entry> jobs) {
  const auto phase = [&](auto step) {
    for (entry& one : jobs) {
      if (one.lane->failed) continue;
      if (one.unit.messages) one.how = step(*one.unit.messages);
      if (one.how && one.unit.consumers) one.how = step(*one.unit.consumers);
      one.lane->failed = !one.how;
    }
  };
  phase([](auto& job) { return job.write(); });
  if (journal_) {
    phase([this](auto& job) {
      job.offer(*journal_);
      return result<void>{};
    });
    journal_->commit();
  }
  phase([](auto& job) { return job.sync(); });
  phase([](auto& job) { return job.finish(); });
  // A job behind one that failed has the same fate.
  for (entry& one : jobs) {
    if (one.lane->failed && one.how) one.how = error{errc::unavailable, "an earlier write failed"};
    one.lane->on_unit_done(std::move(one.unit), one.how);
  }
}

} // namespace troupe::jetstream
