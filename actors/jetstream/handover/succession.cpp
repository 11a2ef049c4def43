#include "actors/jetstream/handover/succession.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::jetstream {
namespace {

/// A disk counts as slow for `slow_for` once its consecutive late writes add up to
/// `late_for_too_long`.
constexpr std::chrono::milliseconds late_write{100};
constexpr std::chrono::seconds late_for_too_long{2}, slow_for{60};

} // namespace

void disk_pace::on_turn(raft::log_index committed, raft::log_index durable, nanos now) {
  if (awaited_ != raft::log_index{}) {
    const nanos late = now - awaited_since_;
    if (late >= late_write && late_for_ + late >= late_for_too_long) slow_until_ = now + slow_for;
    if (durable < awaited_) return;
    late_for_ = late >= late_write ? late_for_ + late : nanos{};
  } else if (durable == committed && committed != seen_) {
    late_for_ = {};
  }
  seen_ = committed;
  awaited_ = durable < committed ? committed : raft::log_index{};
  awaited_since_ = now;
}

std::string_view reason_for(raft::reluctance own, bool is_cut_off, bool is_unfit_for_update) {
  if (is_unfit_for_update && (own == raft::reluctance::slow_disk || own == raft::reluctance::hole))
    return "it has to reopen its files for an update";
  if (own == raft::reluctance::slow_disk && is_cut_off) return "its leaf remote is down";
  if (own == raft::reluctance::slow_disk) return "its disk is slower than those of its peers";
  if (own == raft::reluctance::leaving) return "its server is about to stop";
  return own == raft::reluctance::full_disk ? "its disk is full, or its server at its limit"
                                            : "its files are damaged";
}

std::optional<raft::node_id> fittest_peer(std::span<const raft::peer_status> peers,
                                          raft::reluctance below, std::uint64_t spread,
                                          raft::node_id after) {
  const auto rank = [spread, after](const raft::peer_status& peer) {
    const std::uint64_t distance = (value(peer.node) - value(after)) * (spread | 1);
    return std::tuple{peer.reluctant, !peer.is_current, distance};
  };
  const raft::peer_status* best = nullptr;
  for (const raft::peer_status& peer : peers)
    if (peer.may_lead && peer.is_following && peer.reluctant < below
        && (best == nullptr || rank(peer) < rank(*best)))
      best = &peer;
  if (best == nullptr) return std::nullopt;
  return best->node;
}

voter_rooms count_rooms(std::span<const raft::peer_status> peers) {
  voter_rooms out;
  for (const raft::peer_status& peer : peers) {
    if (!peer.is_voter) continue;
    ++out.all;
    if (peer.reluctant == raft::reluctance::full_disk) ++out.full;
    else if (peer.may_lead) ++out.with_room;
  }
  return out;
}

bool lacks_room_for_quorum(std::span<const raft::peer_status> peers) {
  const voter_rooms voters = count_rooms(peers);
  return voters.full > 0 && 2 * (voters.with_room + 1) <= voters.all;
}

bool has_following_quorum(std::span<const raft::peer_status> peers,
                          const raft::membership& committed) {
  const auto acks = [](const raft::peer_status& peer) {
    return peer.is_voter && peer.is_following && peer.reluctant < raft::reluctance::full_disk;
  };
  const auto voters = 1 + std::ranges::count_if(peers, &raft::peer_status::is_voter);
  if (voters > 1 && 2 * (1 + std::ranges::count_if(peers, acks)) > voters) return true;
  // The quorum of all voters includes a learner whose demotion is not committed.
  return std::ranges::all_of(peers, [&committed](const raft::peer_status& peer) {
    return peer.is_following || (!peer.is_voter && !committed.is_voter(peer.node));
  });
}

} // namespace troupe::jetstream
