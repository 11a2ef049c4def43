#include "actors/jetstream/commit_thread.hpp"

#include <utility>

namespace troupe::jetstream {

void commit_thread::submit(std::shared_ptr<write_lane> lane, commit_unit unit) {
  std::lock_guard lock(mutex_);
  ++submitted_;
  waiting_.push_back({std::move(lane), std::move(unit)});
  if (waiting_.size() == 1) there_is_work_.notify_one();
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
        return;
      }
      jobs.swap(waiting_);
    }
    commit(jobs);
    jobs.clear();
  }
}

void commit_thread::commit(std::vector<entry>& jobs) {
  const auto phase = [&](auto step) {
    for (entry& one : jobs) {
      if (one.lane->failed) continue;
      if (one.unit.messages) one.how = step(*one.unit.messages);
      if (one.how && one.unit.consumers) one.how = step(*one.unit.consumers);
      one.lane->failed = !one.how;
    }
  };
  phase([](auto& job) { return job.write(); });
  phase([](auto& job) { return job.sync(); });
  phase([](auto& job) { return job.finish(); });
  // A job behind one that failed has the same fate.
  for (entry& one : jobs) {
    if (one.lane->failed && one.how) one.how = error{errc::unavailable, "an earlier write failed"};
    if (one.lane->on_unit_done) one.lane->on_unit_done(std::move(one.unit), one.how);
    else one.lane->on_done(std::move(one.unit.messages), one.how);
  }
}

} // namespace troupe::jetstream
