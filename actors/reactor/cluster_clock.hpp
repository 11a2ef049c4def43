// The time by which JetStream and MQTT stamp and expire. In a JetStream cluster it is the steady
// clock plus an epoch that `raft/clock_core.hpp` chooses, so a step of the system's clock counts
// only once a majority shares it. Elsewhere it is the system's clock.
//
// One for each process, like that clock. Any thread; a reading costs one call of a clock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

#include "actors/reactor/clock_trust.hpp"

namespace troupe {

class cluster_clock {
public:
  using nanos = std::chrono::nanoseconds;

  struct reading {
    clock_trust trust = clock_trust::system;
    std::int64_t time = 0; // nanoseconds since 1970
  };

  static cluster_clock& of_process();

  reading read() const;
  /// By how much the system's clock is ahead, if it counts as wrong; otherwise zero.
  nanos error() const { return error_; }
  void set(clock_trust trust, nanos epoch = {}, nanos error = {});
  /// Calls `then` once, on any thread, when the trust differs from `known`.
  void on_change(clock_trust known, std::function<void()> then);

private:
  std::atomic<clock_trust> trust_{clock_trust::system};
  std::atomic<nanos> epoch_{}, error_{};
  std::mutex mutex_;
  std::vector<std::function<void()>> waiters_;
};

inline std::int64_t cluster_time() { return cluster_clock::of_process().read().time; }

/// The system's clock less the steady one. Returns `known` unless the former has stepped since.
std::chrono::nanoseconds read_system_epoch(std::chrono::nanoseconds known = {});

} // namespace troupe
