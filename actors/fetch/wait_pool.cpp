#include "actors/fetch/wait_pool.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "actors/observe/thread_name.hpp"

namespace troupe {

bool wait_pool::run(std::function<void()> job, std::string_view owner) {
  std::unique_lock lock(mutex_);
  if (stopping_ || !waiting_.has_room(owner, most_waiting_)) return false;
  waiting_.push(owner, std::move(job));
  if (machine_port::current != nullptr) {
    if (!on_machine_) on_machine_ = machine_port::current->make_thread([this] { return step(); });
    on_machine_->wake();
    return true;
  }
  if (idle_ < waiting_.size() && threads_.size() < most_threads_) {
    try {
      threads_.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
      // The system has no more: those that there are take it on.
      if (threads_.empty()) {
        waiting_.pop();  // the only one
        return false;
      }
    }
  }
  if (asleep_ == 0) return true;
  --asleep_;
  lock.unlock();  // or the thread wakes only to wait for it
  work_there_.ring();
  return true;
}

void wait_pool::stop() {
  std::vector<std::thread> threads;
  fair_queue<std::function<void()>> dropped;  // with what they hold, not under the lock
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    threads.swap(threads_);
    std::swap(dropped, waiting_);
    on_machine_.reset();
    for (; asleep_ > 0; --asleep_) work_there_.ring();
  }
  for (std::thread& t : threads) t.join();
}

/// Any of the jobs that would have a thread ends first.
std::chrono::nanoseconds wait_pool::step() {
  const size_t under_way = std::min(most_threads_, waiting_.size());
  const std::function<void()> job = waiting_.pop(random_seed() % under_way);
  job();
  if (!waiting_.empty()) on_machine_->wake();
  return machine_thread::idle;
}

void wait_pool::work() {
  observe::name_this_thread(name_);
  std::unique_lock lock(mutex_);
  while (true) {
    ++idle_;
    while (!stopping_ && waiting_.empty()) {
      ++asleep_;
      lock.unlock();
      work_there_.wait();
      lock.lock();
    }
    --idle_;
    if (stopping_) return;
    std::function<void()> job = waiting_.pop();
    lock.unlock();
    job();
    job = nullptr;
    lock.lock();
  }
}

} // namespace troupe
