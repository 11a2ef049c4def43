// How much of its medium a store takes, and how much it may.
#pragma once

#include <cstdint>

namespace troupe::storage {

struct store_space {
  uint64_t taken = 0; // by its segments, before compression
  uint64_t waste = 0; // the part of that which compaction can free
  uint64_t live = 0;  // as limits count it
  /// A segment of this size ends early if the store has half as much waste.
  uint64_t segment_bytes = 0;
};

struct space_rule {
  /// A store that has waste keeps its segments to this size, or to a 64th of its messages if that
  /// is more. Its buffers shrink with it.
  uint64_t slack = UINT64_MAX;
  /// Segments are copied if at least one part in so many is waste, the most wasteful ones first.
  unsigned parts = 2;
  /// No copy is larger.
  uint64_t most_copied = UINT64_MAX;
  /// Only tidy() and shrink() end a segment early.
  bool is_disk_full = false;
};

} // namespace troupe::storage
