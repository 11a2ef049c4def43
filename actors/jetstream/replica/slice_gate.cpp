#include "actors/jetstream/replica/slice_gate.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe::jetstream {
namespace {

/// So long after it has left the port, a slice has arrived or is lost.
constexpr std::chrono::seconds longest_way_of_slice{2};

std::uint64_t bytes_of_slice(const slice_request& asked) {
  return std::uint64_t{asked.mebibytes} << 20;
}

} // namespace

void slice_gate::on_request(raft::node_id from, slice_request asked) {
  const auto most = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      budgets_.memory->most_catchup() >> 20, 1, slice_request::most_mebibytes));
  asked.mebibytes = std::clamp(asked.mebibytes, 1U, most);
  follower_slice& slice = followers_[from];
  const bool repeats = slice.asked.transfer == asked.transfer && slice.asked.from == asked.from;
  // The request keeps its place, or its answer is still in the port.
  if (slice.ticket && repeats
      && (!slice.in_port_at || !budgets_.admits(from, bytes_of_slice(asked))))
    return;
  slice = {asked, nullptr, std::nullopt};
}

slice_gate::requests slice_gate::take_admitted(nanos now) {
  requests admitted;
  for (auto& [follower, slice] : followers_) {
    const bool has_room = budgets_.admits(follower, bytes_of_slice(slice.asked));
    if (slice.in_port_at) {
      if (!has_room) slice.in_port_at = now;
    } else if (has_room) {
      if (!slice.ticket) slice.ticket = budgets_.ask(follower, bytes_of_slice(slice.asked));
      if (!slice.ticket->is_granted()) continue;
      slice.in_port_at = now;
      admitted.emplace_back(follower, slice.asked);
    }
  }
  std::erase_if(followers_, [now](const auto& one) {
    return now - one.second.in_port_at.value_or(now) >= longest_way_of_slice;
  });
  return admitted;
}

} // namespace troupe::jetstream
