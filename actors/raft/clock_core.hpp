// Compares this node's clock with those of its peers, and chooses the time that it goes by.
//
// A clock is an *epoch*: its time less this node's steady time. A beat cannot arrive before it was
// sent, so the beats of both directions bound a peer's epoch from both sides. Delays and pauses
// only widen those bounds; two clocks disagree only if their bounds prove it.
//
// Pure. A decision is linear in the peers, and quadratic while this node's clock has no majority.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "actors/reactor/clock_trust.hpp"
#include "protocol/raft/beat.hpp"

namespace troupe::raft {

class clock_core {
public:
  using nanos = std::chrono::nanoseconds;

  static constexpr std::chrono::seconds tolerance{2};
  /// In ticks of `liveness_core`: streams wait so long for a first verdict; a silent peer counts so
  /// long; and a clock is off so long before it is reported.
  static constexpr std::uint32_t awaited_ticks = 8, remembered_ticks = 12, unreported_ticks = 4;

  /// `voters`: of the meta group; none if the node has not joined one.
  clock_core(node_id self, incarnation start, std::vector<node_id> voters);

  void set_voters(std::vector<node_id> voters) { voters_ = std::move(voters); }
  /// Of a peer's present process. `now` is not before its arrival.
  void on_beat(const beat& from, nanos now);
  void on_tick();
  /// `system`: the epoch of the system's clock.
  void decide(nanos system);
  /// Completes a beat that has its `hears`. `now` is not after its departure.
  void stamp(beat& own, nanos now) const;

  clock_trust trust() const { return trust_; }
  nanos system_epoch() const { return system_; }
  nanos epoch() const { return epoch_; }
  /// By how much the system's clock is ahead, if it counts as wrong; otherwise zero.
  nanos error() const { return wrong_ticks_ >= unreported_ticks ? system_ - epoch_ : nanos{}; }

private:
  struct bounds {
    nanos least{}, most{};

    bounds operator+(nanos span) const { return {least + span, most + span}; }
    nanos width() const { return most - least; }
    nanos middle() const { return least + width() / 2; }
    bool is_near(const bounds& other, nanos span) const {
      return least <= other.most + span && other.least <= most + span;
    }
  };
  struct peer {
    incarnation start{};
    std::optional<nanos> least_lead{}; // of its steady clock over this node's, by its last beat
    std::optional<bounds> lead{};
    nanos heard_at{}, system{};
    std::optional<nanos> agreed{};
    std::uint32_t quiet_ticks = 0;
    bool is_outpost = false;
  };

  bool is_voter(node_id node) const;
  bool lacks_hub() const;
  std::size_t quorum_among(std::size_t clocks) const;
  bool counts(node_id node, const peer& known) const;
  std::optional<nanos> epoch_of_majority(const std::vector<bounds>& clocks) const;
  std::optional<bounds> median_of(std::vector<bounds> clocks) const;
  void decide_without_majority(const std::vector<bounds>& clocks);
  bool is_verified() const { return trust_ >= clock_trust::agreed; }
  bool is_system_near(const bounds& clock) const;
  void go_by(nanos epoch);
  void go_by(const bounds& clock) { go_by(is_system_near(clock) ? system_ : clock.middle()); }

  node_id self_;
  incarnation start_;
  std::vector<node_id> voters_;
  std::map<node_id, peer> peers_;
  clock_trust trust_;
  nanos system_{}, epoch_{};
  std::optional<nanos> first_system_; // by which the streams were opened
  std::uint64_t ticks_ = 0, wrong_ticks_ = 0;
  bool has_heard_hub_ = false;
};

} // namespace troupe::raft
