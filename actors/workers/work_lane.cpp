#include "actors/workers/work_lane.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "actors/observe/thread_name.hpp"

namespace troupe {

result<void> work_lane::try_run(lane_job job) { return enqueue(job); }

void work_lane::run(lane_job job) {
  if (const auto taken = enqueue(job); !taken && job.on_failure) job.on_failure(taken.error());
}

result<void> work_lane::enqueue(lane_job& job) {
  const std::string share = job.owner.account + ' ' + job.owner.name;
  std::unique_lock lock(mutex_);
  if (stopping_) return error{errc::unavailable, "the server is stopping"};
  if (auto admitted = admit(share); !admitted) {
    lane_board::note_refusal(id_, job.owner, admitted.error());
    return admitted;
  }
  waiting_.push(share, std::move(job));
  lane_board::add_waiting(id_, 1);
  if (on_machine_) on_machine_->wake();
  if (asleep_ == 0) return {};
  --asleep_;
  lock.unlock(); // or the thread wakes only to wait for it
  work_there_.ring();
  return {};
}

/// Finds a place and a thread for one more job.
result<void> work_lane::admit(const std::string& share) {
  if (!waiting_.has_room(share, id_.spec().places))
    return error{errc::limit_exceeded, "too many jobs wait"};
  if (machine_port::current != nullptr) {
    if (!on_machine_) on_machine_ = machine_port::current->make_thread([this] { return step(); });
  } else if (idle_ <= waiting_.size() && threads_.size() < id_.spec().threads) {
    try {
      threads_.emplace_back([this] { work(); });
    } catch (const std::system_error& e) {
      if (threads_.empty()) return error{errc::unavailable, std::string("no thread: ") + e.what()};
    }
  }
  return {};
}

void work_lane::stop() {
  std::vector<std::thread> threads;
  fair_queue<lane_job> dropped; // with what they hold, not under the lock
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    threads.swap(threads_);
    std::swap(dropped, waiting_);
    lane_board::add_waiting(id_, -std::ssize(dropped));
    on_machine_.reset();
    for (; asleep_ > 0; --asleep_)
      work_there_.ring();
  }
  for (std::thread& t : threads)
    t.join();
}

void run_job(lane_id lane, const lane_job& job, const std::atomic<bool>& stopping) {
  const running_job running(lane, &job.owner);
  try {
    running.obey_fault(stopping);
    job.work();
  } catch (...) {
    const error why = running.note_exception();
    if (job.on_failure) running.contain([&] { job.on_failure(why); });
  }
}

/// Any of the jobs that would have a thread ends first.
std::chrono::nanoseconds work_lane::step() {
  lane_board::add_waiting(id_, -1);
  run_job(id_, waiting_.pop(random_seed() % std::min(id_.spec().threads, waiting_.size())));
  if (!waiting_.empty()) on_machine_->wake();
  return machine_thread::idle;
}

void work_lane::work() {
  observe::name_this_thread(id_.spec().name);
  while (true) {
    std::unique_lock lock(mutex_);
    ++idle_;
    while (!stopping_ && waiting_.empty()) {
      ++asleep_;
      lock.unlock();
      work_there_.wait();
      lock.lock();
    }
    --idle_;
    if (stopping_) return;
    const lane_job job = waiting_.pop();
    lock.unlock();
    lane_board::add_waiting(id_, -1);
    run_job(id_, job, stopping_);
  }
}

} // namespace troupe
