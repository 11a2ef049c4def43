#include "storage/import/go_consumer_replay.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "storage/bytes.hpp"
#include "storage/import/go_format.hpp"

namespace troupe::storage {

go_consumer_replay::go_consumer_replay(const consumer_config& config, const consumer_state& stored)
    : policy_(config.ack), max_deliver_(config.max_deliver) {
  restart(stored);
}

bool go_consumer_replay::apply(go_op op, std::string_view data) {
  constexpr uint64_t highest = INT64_MAX / 2;
  format::byte_reader in{data};
  if (op == go_op::snapshot) {
    const auto state = read_go_consumer_state(data);
    if (!state) return false;
    // With equal deliveries the state with more acks is the later one.
    if (state->delivered.consumer > delivered_.consumer
        || (state->delivered.consumer == delivered_.consumer
            && (state->delivered.stream > delivered_.stream
                || state->pending.size() < pending_.size())))
      restart(*state);
  } else if (op == go_op::skip || op == go_op::reset) {
    const stream_seq before{std::max<uint64_t>(in.fixed<uint64_t>(), 1) - 1};
    if (!in.ok() || value(before) > highest) return false;
    if (op == go_op::reset) restart({{{}, before}, {{}, before}, {}});
    delivered_.stream = std::max(delivered_.stream, before);
  } else if (op == go_op::delivery || op == go_op::ack) {
    pending_message message;
    message.consumer = consumer_seq{in.number()};
    message.stream = stream_seq{in.number()};
    if (op == go_op::delivery) {
      message.deliveries = static_cast<uint32_t>(std::clamp<uint64_t>(in.number(), 1, 1U << 31));
      message.time = static_cast<int64_t>(format::at_distance(0, in.number()));
    }
    if (!in.ok() || value(message.stream) > highest) return false;
    if (op == go_op::delivery) deliver(message);
    else acknowledge(message.stream);
  }
  return true;
}

consumer_state go_consumer_replay::state() const {
  consumer_state out{delivered_, floor_, {}};
  for (const auto& [sequence, message] : pending_)
    out.pending.push_back(message);
  return out;
}

void go_consumer_replay::restart(const consumer_state& from) {
  delivered_ = from.delivered;
  floor_ = from.ack_floor;
  pending_.clear();
  for (const pending_message& message : from.pending)
    pending_[message.stream] = message;
}

void go_consumer_replay::deliver(const pending_message& message) {
  if (message.stream > delivered_.stream && policy_ != ack_policy::none)
    pending_[message.stream] = message;
  delivered_ = {std::max(delivered_.consumer, message.consumer),
                std::max(delivered_.stream, message.stream)};
  if (policy_ == ack_policy::none) floor_ = delivered_;
  const auto known = pending_.find(message.stream);
  if (known == pending_.end() || known->second.time == 0
      || message.deliveries < known->second.deliveries)
    return;
  const bool is_exhausted = max_deliver_ > 0 && message.deliveries > max_deliver_;
  known->second.deliveries = message.deliveries;
  known->second.time = is_exhausted ? 0 : message.time;
}

void go_consumer_replay::acknowledge(stream_seq sequence) {
  const auto at = pending_.find(sequence);
  if (at == pending_.end()) return;
  pending_.erase(policy_ == ack_policy::explicit_acks ? at : pending_.begin(), std::next(at));
  // Exhausted messages may lie below the floor.
  const auto oldest = pending_.upper_bound(floor_.stream);
  if (oldest == pending_.end()) floor_ = delivered_;
  else
    floor_ = {consumer_seq{std::max<uint64_t>(value(oldest->second.consumer), 1) - 1},
              oldest->first - 1};
}

} // namespace troupe::storage
