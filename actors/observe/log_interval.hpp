// For a log line that clients can cause at any rate: at most one in 10 seconds. Any thread.
#pragma once

#include <atomic>
#include <chrono>

namespace troupe::observe {

class log_interval {
public:
  bool is_due() {
    const clock::time_point now = clock::now();
    clock::time_point due = next_.load();
    return now >= due && next_.compare_exchange_strong(due, now + std::chrono::seconds(10));
  }

private:
  using clock = std::chrono::steady_clock;
  std::atomic<clock::time_point> next_{};
};

} // namespace troupe::observe
