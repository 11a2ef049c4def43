#include "actors/raft/reassembly.hpp"

#include <iterator>
#include <utility>

namespace troupe::raft {

reassembly::outcome reassembly::on_piece(const envelope& head, std::string_view piece) {
  if (std::exchange(position_, head.position) + envelope_bytes + piece.size() != head.position)
    drop_all();
  quiet_ticks_ = 0;
  if (const auto at = messages_.find(head.group); at != messages_.end()) {
    unfinished& message = at->second;
    if (head.total == message.total && head.offset == message.bytes.size()) {
      message.quiet_ticks = 0;
      if (message.bytes.append(piece).size() < message.total) return outcome::nothing;
      joined_ = std::move(message.bytes);
      drop(at);
      return outcome::joined;
    }
    drop(at);
  }
  if (head.offset != 0) return outcome::nothing;
  if (piece.size() == head.total) return outcome::whole;
  return begin_message(head, piece) ? outcome::nothing : outcome::too_much;
}

bool reassembly::begin_message(const envelope& head, std::string_view piece) {
  const auto at = messages_.emplace(head.group, unfinished{{}, head.total, 0}).first;
  if (of_all_channels_.fetch_add(head.total, std::memory_order_relaxed) + head.total > most_bytes
      || messages_.size() > most_messages) {
    drop(at);
    return false;
  }
  at->second.bytes.reserve(head.total);
  at->second.bytes.append(piece);
  return true;
}

reassembly::by_group::iterator reassembly::drop(by_group::iterator message) {
  of_all_channels_.fetch_sub(message->second.total, std::memory_order_relaxed);
  return messages_.erase(message);
}

void reassembly::drop_all() {
  while (!messages_.empty())
    drop(messages_.begin());
}

void reassembly::on_probe(std::uint64_t position) {
  if (std::exchange(position_, position) != position) drop_all();
  is_probed_ = true;
}

void reassembly::on_tick() {
  if (!messages_.empty() && ++quiet_ticks_ > patience_ticks) drop_all();
  for (auto at = messages_.begin(); at != messages_.end();)
    at = ++at->second.quiet_ticks > patience_ticks_of_group ? drop(at) : std::next(at);
}

std::optional<std::uint64_t> reassembly::take_ack() {
  if (!std::exchange(is_probed_, false) && position_ - acked_ < bytes_between_acks)
    return std::nullopt;
  return acked_ = position_;
}

} // namespace troupe::raft
