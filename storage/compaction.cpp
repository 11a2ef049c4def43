#include "storage/compaction.hpp"

#include <algorithm>

namespace troupe::storage {

void report_damaged_messages(const stream_files& files, const message_index& index,
                             const segment& in, std::span<const segment_damage> damage) {
  if (in.is_damaged) index.suspect(in);
  if (damage.empty() || !files.on_lost) return;
  if (in.is_paged()) {
    for (const segment_damage& one : damage)
      for (stream_seq at = index.next_live(one.lost.first);
           at < std::min(storage::end_of(one.lost), in.gaps->end()); at = index.next_live(at + 1))
        files.on_lost({at, 1});
    return;
  }
  const auto end_of = [](const segment_damage& one) { return one.offset + one.size; };
  for (size_t slot = in.index.find_from(index.marks.live); slot < in.index.slots(); ++slot) {
    if (!in.index.live(slot)) continue;
    const uint64_t offset = in.index.offset(slot);
    const auto hit = std::ranges::upper_bound(damage, offset, {}, end_of);
    if (hit != damage.end() && hit->offset <= offset) files.on_lost({in.index.sequence(slot), 1});
  }
}

} // namespace troupe::storage
