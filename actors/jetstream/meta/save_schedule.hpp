// Decides when a node writes the file of its catalog anew. The log of the meta group has the
// changes since, so the cost of a change does not grow with the catalog.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

class save_schedule {
public:
  using nanos = std::chrono::nanoseconds;

  /// The file is due once the changes weigh half as much as the catalog. Fewer ones are saved too,
  /// at this rate: they would be lost with the logs of all nodes.
  static constexpr std::uint64_t bytes_per_second = std::uint64_t{64} * 1024;

  void on_change(std::uint64_t weight, std::uint64_t of_catalog, nanos now) {
    unsaved_ += weight;
    const std::uint64_t delay = 2 * unsaved_ >= of_catalog ? 0 : of_catalog / bytes_per_second;
    not_after(now + std::chrono::seconds(1 + delay));
  }
  void not_after(nanos time) { due_ = std::min(due_, time); }
  nanos due() const { return due_; }

private:
  std::uint64_t unsaved_ = 0;
  nanos due_ = nanos::max();
};

} // namespace troupe::jetstream
