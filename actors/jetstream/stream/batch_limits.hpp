// The limits of atomic and fast batches (`jetstream.limits.batch`), and the node's open batches.
//
// Thread: any. One per node; the limits are set before the first stream starts.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

/// A limit of 0 means its default.
struct batch_limits {
  std::int64_t per_stream = 0;        // open at once: 50 atomic and 1,000 fast ones
  std::int64_t total = 0;             // on the node: 1,000 atomic and 50,000 fast ones
  std::int64_t messages = 0;          // of an atomic batch: 1,000
  std::chrono::nanoseconds timeout{}; // without a message: 10 s

  std::atomic<std::int64_t> open_atomic{0}, open_fast{0};
  std::atomic<std::int64_t> staged_bytes{0}; // of the open atomic batches
};

} // namespace troupe::jetstream
