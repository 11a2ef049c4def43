// Tells whether the calling thread has to wait for a processor. A leader then saves work at the
// price of short delays, which on a machine with free processors would gain nothing.
#pragma once

#include <chrono>

namespace troupe::raft {

/// Pure.
class shortage_core {
public:
  using nanos = std::chrono::nanoseconds;

  /// Counts a question. True: a sample is worth its system calls.
  bool wants_sample(nanos now);
  /// `waited`: by the thread, since its start.
  void on_sample(nanos waited, nanos now);
  bool is_short(nanos now) const { return now < short_until_; }

private:
  nanos sampled_at_{}, waited_{}, short_until_{};
  unsigned questions_ = 0;
};

/// Always false on a system without `/proc/thread-self/schedstat`.
bool is_short_of_cpu(std::chrono::nanoseconds now);

} // namespace troupe::raft
