#include "actors/reactor/busy_sampler.hpp"

#include <algorithm>
#include <ctime>

#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe {

/// Returns false if the change is dropped, because a reader has the core or memory is short.
template <class Change>
bool busy_sampler::try_change(nanos took, Change change) noexcept {
  try {
    std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock && took >= busy_core::min_long_turn) lock.lock(); // it has only this one sample
    if (lock) change();
    return lock.owns_lock();
  } catch (const std::exception&) {
    return false;
  }
}

void busy_sampler::begin_turn(nanos now) {
  if (machine_port::current != nullptr) return;
  active = this;
  point_ticks_ = ticks() - carried_ticks_;
  point_time_ = now - carried_time_;
}

void busy_sampler::sample(int64_t passed) noexcept {
  const nanos now = steady_now();
  const int64_t whole = passed - (passed % interval);
  const auto took = std::chrono::duration_cast<nanos>(
      (now - point_time_) * (static_cast<double>(whole) / static_cast<double>(passed)));
  point_ticks_ += whole;
  point_time_ += took;
  // On a full machine, an actor that wakes a thread often loses the core to it. The thread's
  // processor time since this reactor's last point therefore bounds the charge.
  thread_local std::array<nanos, 64> cpu_at_point{}; // by reactor
  nanos& before = cpu_at_point[reactor::current()->index() % cpu_at_point.size()];
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  const nanos cpu = std::chrono::seconds(used.tv_sec) + nanos(used.tv_nsec);
  const nanos ran = std::min(took, cpu - before);
  before = std::max(before + ran, cpu - (now - point_time_));
  total_ -= took - ran;
  has_samples_ |= try_change(took, [&] { core_.charge(*running_, ran, now, took - ran); });
}

void busy_sampler::end_turn(nanos took, nanos now) {
  if (std::exchange(active, nullptr) == nullptr || took == nanos::zero()) return;
  const int64_t ended = ticks();
  if (ended - point_ticks_ >= interval) sample(ended - point_ticks_);
  carried_ticks_ = std::max<int64_t>(ended - point_ticks_, 0); // the cores' counters may differ
  carried_time_ = std::max(now - point_time_, nanos::zero());
  total_ += took;
  if (std::exchange(has_samples_, false))
    try_change(took, [&] { core_.end_turn(took, total_, now); });
}

void busy_sampler::describe_load(observe::actor_facts& facts) {
  facts.kind = "reactor";
  facts.name = "event loop";
}

void busy_sampler::report(observe::busy_snapshot& out) const {
  const std::lock_guard lock(mutex_);
  core_.report(out, steady_now());
}

} // namespace troupe
