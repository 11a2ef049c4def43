// The simulation's clock, its pending events and its random numbers.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <utility>

namespace troupe::test {

using nanos = std::chrono::nanoseconds;

class event_queue {
public:
  explicit event_queue(uint64_t seed) : random_(seed) {}

  uint64_t below(uint64_t bound) { return bound == 0 ? 0 : random_() % bound; }
  nanos up_to(nanos bound) { return nanos(below(static_cast<uint64_t>(bound.count()))); }
  /// Events of the same time run in the order in which they were added.
  void after(nanos delay, std::function<void()> what) {
    events_.emplace(time + delay, std::move(what));
  }
  void run_until(nanos end) {
    while (!events_.empty() && events_.begin()->first <= end) {
      const auto next = events_.extract(events_.begin());
      time = next.key();
      next.mapped()();
    }
    time = end;
  }
  /// False: `end` came first.
  bool run_until(const std::function<bool()>& is_done, nanos end) {
    while (!is_done()) {
      if (events_.empty() || events_.begin()->first > end) return false;
      run_until(events_.begin()->first);
    }
    return true;
  }
  void drop_events() { events_.clear(); }

  nanos time{};

private:
  std::mt19937_64 random_;
  std::multimap<nanos, std::function<void()>> events_;
};

} // namespace troupe::test
