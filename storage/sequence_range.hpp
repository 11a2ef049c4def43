// Sequences that follow each other.
#pragma once

#include <cstdint>
#include <vector>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::storage {

struct sequence_range {
  stream_seq first{};
  uint64_t count = 0;
  bool operator==(const sequence_range&) const = default;
};

/// One behind its last sequence.
inline stream_seq end_of(const sequence_range& range) { return range.first + range.count; }

/// Adds a sequence at the end, to the last range if it follows that.
void extend_ranges(std::vector<sequence_range>& ranges, stream_seq sequence);
/// Sorts the ranges, joins those that touch and drops empty ones.
void join_ranges(std::vector<sequence_range>& ranges);
bool in_ranges(const std::vector<sequence_range>& joined, stream_seq sequence);
/// The sequences of `all` that are not in `others`; both are joined.
std::vector<sequence_range> subtract_ranges(const std::vector<sequence_range>& all,
                                            const std::vector<sequence_range>& others);

} // namespace troupe::storage
