#include "actors/jetstream/handover/handover_core.hpp"

#include <algorithm>
#include <vector>

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds longest_drain{500}, longest_drain_for_successor{2500};
/// For a moment without an open atomic batch.
constexpr std::chrono::milliseconds longest_wait_for_pause{300};

} // namespace

bool handover_core::attempt(std::span<const raft::peer_status> peers, raft::reluctance below,
                            nanos now) {
  if (successor_ || now < attempt_at_) return false;
  successor_ = fittest_peer(peers, below, spread_);
  if (successor_) attempt_at_ = now + hand_over_again_after;
  return successor_.has_value();
}

void handover_core::request_among(std::span<const raft::peer_status> peers,
                                  std::span<const raft::node_id> wanted, nanos now) {
  std::vector<raft::peer_status> able;
  for (const raft::peer_status& peer : peers)
    if (peer.is_current && std::ranges::count(wanted, peer.node) > 0) able.push_back(peer);
  attempt(able, raft::reluctance::hole, now);
}

bool handover_core::choose(const input& in, nanos now) {
  using enum raft::reluctance;
  if (in.is_serving && (in.is_finishing || successor_ == raft::node_id{})) {
    // A step-down goes to the next on the ring, so that repeated ones reach every replica.
    const auto heir = in.is_finishing ? fittest_peer(in.peers, leaving, spread_)
                                      : fittest_peer(in.peers, hole, spread_, in.self);
    if (heir) successor_ = heir;
    return false;
  }
  // A whole replica that does not serve yet will do so in a moment, and can relay then.
  return (in.is_serving || !in.is_whole) && attempt(in.peers, in.own, now);
}

bool handover_core::begin_drain(bool is_in_mid_work, nanos now) {
  drains_by_ = std::min(drains_by_, now + longest_wait_for_pause);
  if (is_in_mid_work && now < drains_by_) return false;
  drained_by_ = now + (successor_ ? longest_drain_for_successor : longest_drain);
  return true;
}

} // namespace troupe::jetstream
