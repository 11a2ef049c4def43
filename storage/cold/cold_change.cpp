#include "storage/cold/cold_change.hpp"

#include <algorithm>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {

const carried_message* cold_row::find_carried(stream_seq sequence) const {
  const uint64_t distance = sequence - first;
  const auto at = std::ranges::lower_bound(carried, distance, {}, &carried_message::distance);
  return at != carried.end() && at->distance == distance ? &*at : nullptr;
}

std::optional<stream_seq> erased_by(const cold_change& change) {
  const auto* const removal = std::get_if<cold_removed>(&change);
  if (removal == nullptr || !removal->removed.has_erasure) return std::nullopt;
  const auto ranges = format::decode_ranges(removal->removed.ranges);
  return ranges && !ranges->empty() ? std::optional{ranges->front().first} : std::nullopt;
}

} // namespace troupe::storage
