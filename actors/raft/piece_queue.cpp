#include "actors/raft/piece_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

bool piece_queue::push(lane_number lane, group_id group, std::span<const std::string_view> parts,
                       std::size_t piece_bytes) {
  std::size_t total = 0;
  for (const std::string_view part : parts)
    total += part.size();
  const std::size_t own = bytes_of(group);
  const bool is_small = own + total <= small_bytes;
  const bool is_beyond_bound =
      bytes_ + envelope_bytes + total > most_bytes + (is_small ? room_for_small : 0);
  if (total > most_message_bytes
      || (is_beyond_bound && (total <= most_piece_bytes || bytes_beyond_bound_ != 0)))
    return false;
  const bool goes_first =
      is_small && !empty() && bytes_put_first_ < 2 * small_bytes && groups_[group].last_tag == 0;
  if (goes_first) bytes_put_first_ += envelope_bytes + total;
  group_backlog& backlog = groups_[group];
  const std::uint64_t start = std::max(clock_, backlog.last_tag) + envelope_bytes;
  std::string_view rest; // of the part at hand
  std::size_t offset = 0;
  do {
    const std::size_t size = std::min(total - offset, piece_bytes);
    const std::span<char> room = take_room(envelope_bytes + size);
    for (std::size_t filled = envelope_bytes; filled < room.size();) {
      for (; rest.empty(); parts = parts.subspan(1))
        rest = parts.front();
      const std::size_t copied = rest.copy(&room[filled], room.size() - filled);
      rest.remove_prefix(copied);
      filled += copied;
    }
    if (!goes_first) backlog.last_tag = start + offset + size;
    backlog.bytes += room.size();
    pieces_.emplace(backlog.last_tag,
                    piece{buffer_ref::share(open_.get()), room, group,
                          static_cast<std::uint32_t>(total), static_cast<std::uint32_t>(offset),
                          lane, is_beyond_bound});
    (is_beyond_bound ? bytes_beyond_bound_ : bytes_) += room.size();
    offset += size;
  } while (offset < total);
  return true;
}

void piece_queue::pop() {
  (front().is_beyond_bound ? bytes_beyond_bound_ : bytes_) -= front().bytes.size();
  const auto backlog = groups_.find(front().group);
  backlog->second.bytes -= front().bytes.size();
  if (backlog->second.bytes == 0) groups_.erase(backlog);
  if (const std::uint64_t tag = pieces_.begin()->first; tag != 0) {
    clock_ = tag;
    bytes_put_first_ = 0;
  }
  pieces_.erase(pieces_.begin());
}

std::size_t piece_queue::bytes_of(group_id group) const {
  const auto at = groups_.find(group);
  return at == groups_.end() ? 0 : at->second.bytes;
}

bool piece_queue::admits(group_id group, std::size_t bytes) {
  const std::size_t own = bytes_of(group);
  if (own + bytes <= small_bytes || (own <= small_bytes && bytes_ < most_backlog_)) return true;
  if (is_refused_.insert(group).second) refused_.push_back(group);
  return false;
}

std::vector<group_id> piece_queue::take_admitted() {
  std::vector<group_id> admitted;
  // More would find no room, and lose their places. No ack may follow once the queue is empty.
  const auto has_room = [&] {
    return empty() || bytes_ + admitted.size() * most_piece_bytes < most_backlog_;
  };
  for (auto at = refused_.begin(); at != refused_.end() && has_room();) {
    if (bytes_of(*at) > small_bytes) {
      ++at;
      continue;
    }
    admitted.push_back(*at);
    is_refused_.erase(*at);
    at = refused_.erase(at);
  }
  return admitted;
}

void piece_queue::clear() {
  pieces_.clear();
  groups_.clear();
  bytes_ = bytes_beyond_bound_ = 0;
}

std::span<char> piece_queue::take_room(std::size_t bytes) {
  constexpr std::uint8_t usual_class = 2;
  if (open_ && open_.sole_owner()) used_ = 0;
  if (!open_ || open_->capacity - used_ < bytes) {
    const bool is_small = bytes <= buffer_pool::class_bytes[usual_class] / 4;
    open_ = pool_.take(is_small ? usual_class : buffer_pool::wide_read_class);
    used_ = 0;
  }
  return {open_->data() + std::exchange(used_, used_ + bytes), bytes};
}

} // namespace troupe::raft
