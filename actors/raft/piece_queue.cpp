#include "actors/raft/piece_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

bool piece_queue::push(lane_number lane, group_id group, std::span<const std::string_view> parts) {
  std::size_t total = 0;
  for (const std::string_view part : parts)
    total += part.size();
  const bool is_beyond_bound = bytes_ + envelope_bytes + total > most_bytes;
  if (total > most_message_bytes
      || (is_beyond_bound && (total <= most_piece_bytes || bytes_beyond_bound_ != 0)))
    return false;
  std::string_view rest; // of the part at hand
  std::size_t offset = 0;
  do {
    const std::size_t size = std::min(total - offset, most_piece_bytes);
    const std::span<char> room = take_room(envelope_bytes + size);
    for (std::size_t filled = envelope_bytes; filled < room.size();) {
      for (; rest.empty(); parts = parts.subspan(1))
        rest = parts.front();
      const std::size_t copied = rest.copy(&room[filled], room.size() - filled);
      rest.remove_prefix(copied);
      filled += copied;
    }
    pieces_.push_back({buffer_ref::share(open_.get()), room, group,
                       static_cast<std::uint32_t>(total), static_cast<std::uint32_t>(offset), lane,
                       is_beyond_bound});
    (is_beyond_bound ? bytes_beyond_bound_ : bytes_) += room.size();
    offset += size;
  } while (offset < total);
  return true;
}

void piece_queue::pop() {
  (front().is_beyond_bound ? bytes_beyond_bound_ : bytes_) -= front().bytes.size();
  pieces_.pop_front();
}

void piece_queue::clear() {
  pieces_.clear();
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
