// The sizes and times of cold storage. A server takes the defaults; the simulation has a store of
// its own, and small values that make rare paths common.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "storage/cold/blob_store.hpp"

namespace troupe::jetstream {

struct cold_setup {
  std::shared_ptr<storage::blob_store> store{}; // nullptr: the one that the options name
  std::size_t object_bytes = 32 << 20;          // a small `memory` lowers it
  std::size_t least_range_bytes = 64 << 10, max_range_bytes = 8 << 20;
  /// The time between two claims, and the longest that a due message or an erasure waits.
  std::chrono::nanoseconds hour = std::chrono::hours(1);
};

} // namespace troupe::jetstream
