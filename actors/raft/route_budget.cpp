#include "actors/raft/route_budget.hpp"

#include <algorithm>

#include "protocol/raft/envelope.hpp"

namespace troupe::raft {

std::size_t route_budget::piece_bytes() const {
  return std::clamp<std::uint64_t>(limit() / 8, least_piece_bytes, most_piece_bytes);
}

route_budget::sample route_budget::begin_sample(std::size_t ports, nanos now) const {
  const std::uint64_t load = under_way();
  const std::size_t senders = limit() == least_bytes ? ports : 1;
  return {now, load, load <= least_bytes + 2 * least_piece_bytes * senders};
}

void route_budget::end_sample(const sample& probe, nanos now) {
  using namespace std::chrono_literals;
  constexpr double most_growth = 4;
  const std::lock_guard lock(mutex_);
  const nanos took = std::max<nanos>(now - probe.sent_at, 1us);
  round_trip_ = probe.is_unloaded ? took : std::min(round_trip_, took);
  const std::chrono::duration<double> aim = 2 * round_trip_ + 100ms;
  const auto carried = static_cast<std::uint64_t>(static_cast<double>(probe.under_way)
                                                  * std::min(aim / took, most_growth));
  std::uint64_t kept = limit();
  if (carried >= kept / 2) used_at_ = now;
  if (took > aim) kept -= kept / 4;
  // The route may have become slower since it carried that much.
  else if (now - used_at_ > 1s + 100 * round_trip_) kept = std::min(kept, first_bytes);
  limit_.store(std::clamp(std::max(kept, carried), least_bytes, most_bytes),
               std::memory_order_relaxed);
}

} // namespace troupe::raft
