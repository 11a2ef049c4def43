#include "storage/compaction.hpp"

#include <algorithm>

namespace troupe::storage {

void report_damaged_messages(const stream_files& files, const message_index& index,
                             const segment& in, std::span<const damaged_bytes> damage) {
  if (damage.empty() || !files.on_lost) return;
  for (size_t slot = in.index.find_from(index.marks.live); slot < in.index.slots(); ++slot) {
    if (!in.index.live(slot)) continue;
    const uint64_t offset = in.index.offset(slot);
    const auto hit = std::ranges::upper_bound(damage, offset, {}, &damaged_bytes::end);
    if (hit != damage.end() && hit->begin <= offset) files.on_lost({in.index.sequence(slot), 1});
  }
}

} // namespace troupe::storage
