#include "actors/reactor/cluster_clock.hpp"

#include <utility>

#include "actors/observe/snapshots.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe {

cluster_clock& cluster_clock::of_process() {
  static cluster_clock own;
  return machine_port::current != nullptr ? machine_port::current->process_clock() : own;
}

cluster_clock::reading cluster_clock::read() const {
  const clock_trust trust = trust_;
  if (trust < clock_trust::agreed) return {trust, observe::wall_nanoseconds()};
  return {trust, (steady_now() + epoch_.load()).count()};
}

void cluster_clock::set(clock_trust trust, nanos epoch, nanos error) {
  if (trust >= clock_trust::agreed) epoch_ = epoch; // a reader may have seen the former trust
  error_ = error;
  if (trust_.exchange(trust) == trust) return;
  std::unique_lock lock(mutex_);
  const auto due = std::exchange(waiters_, {});
  lock.unlock();
  for (const auto& then : due)
    then();
}

void cluster_clock::on_change(clock_trust known, std::function<void()> then) {
  std::unique_lock lock(mutex_);
  if (trust_ == known) return waiters_.push_back(std::move(then));
  lock.unlock();
  then();
}

std::chrono::nanoseconds read_system_epoch(std::chrono::nanoseconds known) {
  constexpr std::chrono::microseconds precision{20};
  // The thread may lose its core between two readings.
  for (int tries = 3;; --tries) {
    const nanos before = steady_now(), wall{observe::wall_nanoseconds()}, after = steady_now();
    if (known >= wall - after - precision && known <= wall - before + precision) return known;
    if (after - before <= precision || tries == 0) return wall - after;
  }
}

} // namespace troupe
