// Lets a supervisor tell a long job from one that hangs: each finished disk call is progress.
#pragma once

#include <atomic>
#include <chrono>

namespace troupe::storage {

/// Receives the steady time of this thread's latest progress, while the thread runs a watched job.
inline constinit thread_local std::atomic<std::chrono::nanoseconds>* thread_progress = nullptr;

inline void note_progress() {
  if (thread_progress == nullptr) return;
  thread_progress->store(std::chrono::steady_clock::now().time_since_epoch(),
                         std::memory_order_relaxed);
}

} // namespace troupe::storage
