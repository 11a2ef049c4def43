// Wakes a sleeping thread with one system call on each side. A condition variable takes up to five,
// since the woken thread contends for its mutex.
//
// Any thread. Each ring ends one wait, also a later one.
#pragma once

#include <semaphore.h>

#include <cerrno>
#include <chrono>
#include <ctime>

namespace troupe {

class thread_bell {
public:
  thread_bell() { ::sem_init(&rings_, 0, 0); }
  ~thread_bell() { ::sem_destroy(&rings_); }
  thread_bell(const thread_bell&) = delete;
  thread_bell& operator=(const thread_bell&) = delete;

  void ring() { ::sem_post(&rings_); }
  void wait() {
    while (::sem_wait(&rings_) != 0 && errno == EINTR) {
    }
  }
  /// By the steady clock. It may return earlier.
  void wait_until(std::chrono::nanoseconds due) {
    if (due == std::chrono::nanoseconds::max()) return wait();
    constexpr std::chrono::seconds second{1};
    const timespec until{due / second, (due % second).count()};
    ::sem_clockwait(&rings_, CLOCK_MONOTONIC, &until);
  }

private:
  sem_t rings_{};
};

} // namespace troupe
