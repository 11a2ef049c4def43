// When the leader of a stream hands over, and to whom.
//
//   serving -> chosen     a step-down, a move, a stop, or a peer is less reluctant
//   chosen  -> draining   at a pause in its work; it commits what it has staged
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include "actors/jetstream/handover/succession.hpp"

namespace troupe::jetstream {

class handover_core {
public:
  using nanos = std::chrono::nanoseconds;

  struct input {
    std::span<const raft::peer_status> peers;
    raft::reluctance own = raft::reluctance::none;
    bool is_serving = true, is_whole = true, is_finishing = false;
    raft::node_id self{};
  };

  /// `spread` chooses among equal peers.
  explicit handover_core(std::uint64_t spread) : spread_(spread) {}

  /// A step-down. None of the ids: for any peer.
  void request(raft::node_id to) { successor_ = to; }
  /// A move: for one of `wanted` that is current, once there is one.
  void request_among(std::span<const raft::peer_status> peers,
                     std::span<const raft::node_id> wanted, nanos now);
  /// In each turn of an elected replica that does not drain. True: its own reluctance has made it
  /// choose a successor just now.
  bool choose(const input& in, nanos now);
  const std::optional<raft::node_id>& successor() const { return successor_; }

  /// False: it waits for a pause in the work, until `drains_by`.
  bool begin_drain(bool is_in_mid_work, nanos now);
  nanos drains_by() const { return drains_by_; }
  /// The drain ends then, also with entries that are not committed.
  nanos drained_by() const { return drained_by_; }
  /// The replica has handed over, or has ceased to serve. Returns the successor.
  std::optional<raft::node_id> end() {
    drains_by_ = drained_by_ = nanos::max();
    return std::exchange(successor_, std::nullopt);
  }

private:
  bool attempt(std::span<const raft::peer_status> peers, raft::reluctance below, nanos now);

  std::uint64_t spread_;
  std::optional<raft::node_id> successor_;
  nanos drains_by_ = nanos::max(), drained_by_ = nanos::max();
  nanos attempt_at_{}; // the earliest; a step-down and a stop do not wait for it
};

} // namespace troupe::jetstream
