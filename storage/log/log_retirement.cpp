#include "storage/log/log_retirement.hpp"

#include <algorithm>

namespace troupe::storage {

void log_retirement::on_tick(time now) {
  const auto ripen = [&](wish& one, time delay) {
    if (one.part == 0) return;
    if (!one.since) one.since = now;
    if (now - *one.since < delay) return;
    demand(one.part);
    one = {};
  };
  ripen(forget_, forget_delay);
  ripen(drop_, drop_delay);
}

void log_retirement::demand(uint64_t part) { demanded_ = std::max(demanded_, part); }

bool log_retirement::is_wasteful(std::span<const part_usage> parts) const {
  uint64_t bytes = 0, needed = 0;
  for (const part_usage& part : parts) {
    bytes += part.bytes;
    needed += part.needed;
  }
  return bytes > 2 * needed + std::min<uint64_t>(part_bytes_, 1 << 20);
}

uint64_t log_retirement::oldest_to_keep(std::span<const part_usage> parts, uint64_t most_copied,
                                        bool is_short) const {
  // Each start leaves a small part. The least weight bounds their number.
  const auto weight = [&](const part_usage& part) { return std::max(part.bytes, part_bytes_ / 8); };
  // The log may hold twice what is needed on top, so that a round of copying frees more than it
  // writes, also while a checkpoint stands still.
  uint64_t total = 0, allowed = is_short ? 0 : kept_bytes_, copied = 0;
  for (const part_usage& part : parts) {
    total += weight(part);
    allowed += 2 * part.needed;
  }
  for (const part_usage& part : parts.first(parts.size() - 1)) {
    total -= weight(part);
    copied += part.needed;
    const bool is_due = part.number <= demanded_ || total > allowed;
    if (!is_due || (copied > most_copied && &part != parts.data())) return part.number;
  }
  return parts.back().number;
}

} // namespace troupe::storage
