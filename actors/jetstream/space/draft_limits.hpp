// The node's bounds on drafts, by which its replicas write large messages only once.
#pragma once

#include <chrono>
#include <cstdint>

namespace troupe::jetstream {

struct draft_limits {
  /// A draft ends with the entry that reaches this size. The stream has it in memory until then.
  std::uint64_t bytes = 16 << 20;
  /// A write of the log is large above this size. Smaller ones need fewer trips without a draft.
  std::uint64_t large_write = 128 << 10;
  /// Smaller messages are bound by the CPU, and a draft encodes each one a second time.
  std::uint64_t large_message = 2 << 10;
  /// A draft ends when the group has had no entry in flight for so long.
  std::chrono::nanoseconds pause = std::chrono::milliseconds{500};
  std::chrono::nanoseconds max_age = std::chrono::seconds{8};
  std::int64_t streams = 8; // of the node; 0: no drafts

  /// So many bytes of large writes begin a draft, and no smaller one is adopted.
  std::uint64_t min_bytes() const { return bytes / 4; }
};

} // namespace troupe::jetstream
