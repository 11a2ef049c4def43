// The node's bounds on how far the files of its replicas lag behind its log.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

struct deferral_limits {
  using nanos = std::chrono::nanoseconds;
  static constexpr nanos min_write_delay = std::chrono::milliseconds{50};
  static constexpr nanos max_write_delay = std::chrono::seconds{1};

  nanos max_time = std::chrono::minutes{2}; // from an entry to the sync of the files
  std::int64_t max_bytes = 16 << 20;        // of the entries of all replicas that wait for that
  nanos delay_per_writer = std::chrono::milliseconds{5};

  /// Returns how long a replica gathers small writes while `writers` streams of the node are busy.
  nanos write_delay(std::int64_t writers) const {
    return std::clamp(delay_per_writer * writers, min_write_delay, max_write_delay);
  }
};

} // namespace troupe::jetstream
