// Lets the manager wait for the disk for many streams at once.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>

#include "actors/fetch/wait_pool.hpp"
#include "actors/reactor/processors.hpp"

namespace troupe::jetstream {

/// Calls `work(i)` for each i below `count`, on this thread and as many others as the system gives.
/// `work` must not throw.
inline void for_each_in_parallel(std::size_t count, const std::function<void(std::size_t)>& work) {
  const std::size_t threads =
      count < 2
          ? 1
          : std::clamp<std::size_t>(2 * static_cast<std::size_t>(usable_processors()), 16, 32);
  std::atomic<std::size_t> next{0};
  const auto drain = [&] {
    for (std::size_t i = next++; i < count; i = next++)
      work(i);
  };
  wait_pool helpers(threads, threads);
  for (std::size_t n = 1; n < std::min(threads, count); ++n)
    helpers.run(drain);
  drain();
}

} // namespace troupe::jetstream
