#include "actors/jetstream/commit/commit_thread.hpp"

#include <utility>

#include "actors/observe/thread_name.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe::jetstream {

commit_thread::commit_thread(storage::journal& journal, storage::disk_reserve& reserve,
                             const space_meter& space, std::size_t most_lanes)
    : journal_(journal), reserve_(reserve), space_(space), chores_(journal, reserve, space),
      most_lanes_(most_lanes) {
  if (machine_port::current == nullptr) thread_ = std::thread([this] { work(); });
  else on_machine_ = machine_port::current->make_thread([this] { return step(); });
}

void commit_thread::wake(std::unique_lock<std::mutex> lock) {
  const bool is_asleep = std::exchange(is_asleep_, false);
  lock.unlock(); // or the thread wakes only to wait for it
  if (on_machine_) [[unlikely]]
    on_machine_->wake();
  else if (is_asleep) there_is_work_.ring();
}

void commit_thread::submit(std::shared_ptr<write_lane> lane, commit_unit unit) {
  std::unique_lock lock(mutex_);
  ++submitted_;
  waiting_.push_back({std::move(lane), std::move(unit)});
  if (waiting_.size() == 1) wake(std::move(lock));
}

void commit_thread::drain() {
  if (on_machine_) return yield_until([this, wanted = submitted_] { return done_ >= wanted; });
  std::unique_lock lock(mutex_);
  work_is_done_.wait(lock, [this, wanted = submitted_] { return done_ >= wanted; });
}

void commit_thread::stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  wake(std::move(lock));
  if (thread_.joinable()) thread_.join();
  if (!std::exchange(on_machine_, nullptr)) return;
  step();
  chores_.finish();
  done_ = UINT64_MAX;
}

void commit_thread::on_no_space() {
  reserve_.on_no_space();
  wake(std::unique_lock(mutex_));
}

void commit_thread::on_streams_opened() {
  if (space_.taken_bytes() == 0) return;
  reserve_.grow(space_.taken_bytes());
  wake(std::unique_lock(mutex_));
}

bool commit_thread::await(std::vector<entry>& jobs) {
  std::unique_lock lock(mutex_);
  done_ = submitted_ - waiting_.size();
  work_is_done_.notify_all();
  if (waiting_.empty() && !stopping_) {
    const disk_chores::time_point due = chores_.next_due();
    is_asleep_ = true;
    lock.unlock();
    there_is_work_.wait_until(due.time_since_epoch());
    lock.lock();
    is_asleep_ = false;
  }
  if (waiting_.empty() && stopping_) {
    done_ = UINT64_MAX;
    return false;
  }
  jobs.swap(waiting_);
  return true;
}

void commit_thread::work() {
  observe::name_this_thread("commit");
  for (std::vector<entry> jobs; await(jobs); jobs.clear())
    commit_all(jobs);
  chores_.finish();
}

std::chrono::nanoseconds commit_thread::step() {
  std::vector<entry> jobs = std::exchange(waiting_, {});
  commit_all(jobs);
  done_ += jobs.size();
  return chores_.next_due().time_since_epoch();
}

void commit_thread::commit_all(std::span<entry> jobs) {
  for (std::span<entry> rest = jobs; !rest.empty();) {
    const std::size_t size = group_size(rest);
    commit(rest.first(size));
    rest = rest.subspan(size);
  }
  const disk_chores::time_point now{steady_now()};
  if (!jobs.empty()) chores_.after_commit(now);
  chores_.advance(now);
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
  if (space_.volume) space_.volume->after_write();
  for (std::size_t i = 0; i < jobs.size(); ++i)
    jobs[i].lane->on_unit_done(std::move(jobs[i].unit), group_[i].how);
}

} // namespace troupe::jetstream
