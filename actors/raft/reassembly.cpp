#include "actors/raft/reassembly.hpp"

#include <utility>

namespace troupe::raft {

reassembly::outcome reassembly::on_piece(const envelope& head, std::string_view piece) {
  const bool continues = position_ + envelope_bytes + piece.size() == head.position
                         && head.total == total_ && head.group == group_
                         && head.offset == message_.size();
  position_ = head.position;
  quiet_ticks_ = 0;
  if (total_ == 0 || !continues) {
    if (total_ != 0) take_message();
    if (head.offset != 0) return outcome::nothing;
    if (piece.size() == head.total) return outcome::whole;
    if (!begin_message(head)) return outcome::too_much;
  }
  message_.append(piece);
  return message_.size() == total_ ? outcome::joined : outcome::nothing;
}

bool reassembly::begin_message(const envelope& head) {
  group_ = head.group;
  total_ = head.total;
  if (of_all_channels_.fetch_add(total_, std::memory_order_relaxed) + total_ > most_bytes) {
    take_message();
    return false;
  }
  message_.reserve(total_);
  return true;
}

void reassembly::on_probe(std::uint64_t position) {
  if (std::exchange(position_, position) != position) take_message();
  is_probed_ = true;
}

void reassembly::on_tick() {
  if (total_ != 0 && ++quiet_ticks_ > patience_ticks) take_message();
}

std::string reassembly::take_message() {
  of_all_channels_.fetch_sub(std::exchange(total_, 0), std::memory_order_relaxed);
  return std::exchange(message_, {});
}

std::optional<std::uint64_t> reassembly::take_ack() {
  if (!std::exchange(is_probed_, false) && position_ - acked_ < bytes_between_acks)
    return std::nullopt;
  return acked_ = position_;
}

} // namespace troupe::raft
