#include "actors/mqtt/store/store_limits.hpp"

#include <algorithm>

namespace troupe::mqtt {
namespace {

/// Adds a follower's limit to `left`. Skips a follower that the end of a session cannot relieve,
/// since the store also serves without it.
void add_follower(store_room& left, const store_limits::follower& one, int64_t store_bytes) {
  const int64_t limit = one.limit < 0 ? INT64_MAX : one.limit;
  if (one.other_bytes >= limit || store_bytes < store_room::min_large_bytes_under(limit)) return;
  const int64_t free = limit - one.other_bytes - store_bytes;
  if (one.is_full && free > 0) left.add_limit("a full follower", limit, 0);
  else left.add_limit("a follower's limit", limit, free);
}

} // namespace

uint64_t store_limits::default_share() const {
  int64_t size = int64_t{4} << 30;
  for (const int64_t limit : {max_bytes, account.limit, server.limit})
    if (limit > 0) size = std::min(size, limit);
  return static_cast<uint64_t>(size / 4);
}

store_room store_limits::room(int64_t max_payload) const {
  // A new leader needs about 256 bytes for each record while it loads, and gets half the memory.
  constexpr int64_t memory_per_record = 512;
  store_room left(max_payload);
  const auto add_meter = [&](std::string_view name, meter one) {
    if (one.limit >= 0) left.add_limit(name, one.limit, one.limit - one.used);
  };
  const auto add_count = [&](std::string_view name, int64_t max_records) {
    if (max_records <= 0 || records == 0) return;
    const double size = static_cast<double>(bytes) / static_cast<double>(records)
                        * static_cast<double>(max_records);
    add_meter(name, {static_cast<int64_t>(std::min(size, 0x1p60)), bytes});
  };
  if (max_bytes > 0) add_meter("the stream's max_bytes", {max_bytes, bytes});
  add_count("the stream's max_msgs", max_msgs);
  add_count("the server's memory", memory_bytes / memory_per_record);
  add_meter("the account's limit", account);
  add_meter("the server's limit", server);
  if (volume_room) left.add_limit("the disk", server.used + *volume_room, *volume_room);
  // A follower's larger limit would spare the sessions that cause a shortage here.
  if (!left.is_short())
    for (const follower& one : followers)
      add_follower(left, one, bytes);
  // The size of a full disk is unknown here.
  if (is_disk_full)
    left.add_limit("a full disk or replica",
                   std::min(left.size(), std::max(8 * bytes, int64_t{256} << 20)), 0);
  return left;
}

} // namespace troupe::mqtt
