#include "actors/workers/timed_task.hpp"

#include <algorithm>
#include <utility>

#include "actors/reactor/reactor.hpp"

namespace troupe {
namespace {

struct {
  std::mutex mutex;
  std::vector<timed_task*> all;
  std::function<void()> wake;
} timed_tasks;

} // namespace

timed_task::timed_task(lane_id lane, std::function<pause()> work)
    : work_(std::move(work)), lane_(lane) {
  const std::lock_guard lock(timed_tasks.mutex);
  timed_tasks.all.push_back(this);
}

void timed_task::stop() {
  std::unique_lock lock(timed_tasks.mutex);
  std::erase(timed_tasks.all, this);
  lock.unlock();
  lane_.stop();
}

void timed_task::run_within(nanos span) { reschedule(span, false); }

void timed_task::reschedule(pause next, bool has_run) {
  const nanos now = steady_now();
  const nanos due = now + std::min(next.value_or(nanos::max()), nanos::max() - now);
  const std::lock_guard lock(timed_tasks.mutex);
  if (has_run) is_running_ = false;
  else if (due >= due_) return;
  due_ = std::min(due_, due);
  if (timed_tasks.wake) timed_tasks.wake();
}

void timed_task::start(nanos now) {
  is_running_ =
      static_cast<bool>(lane_.try_run({{},
                                       [this] { reschedule(work_(), true); },
                                       [this](const error&) { reschedule(retry_after, true); }}));
  due_ = is_running_ ? nanos::max() : now + retry_after;
}

nanos timed_task::start_due(nanos now) {
  nanos next = nanos::max();
  const std::lock_guard lock(timed_tasks.mutex);
  for (timed_task* task : timed_tasks.all) {
    if (task->is_running_) continue;
    if (task->due_ <= now) task->start(now);
    next = std::min(next, task->due_);
  }
  return next;
}

void timed_task::wake_by(std::function<void()> call) {
  const std::lock_guard lock(timed_tasks.mutex);
  timed_tasks.wake = std::move(call);
}

} // namespace troupe
