// The start rule: decides when a cluster's store below `floor_level` may rise to that level.
//
// A raised store cannot go back to its earlier release, and this release cannot work with that one.
// So the store stays unchanged while a member of an older release is heard. The rise does not wait
// for all members, or one dead server would lock the stores of the others.
//
// Pure: beats and ticks come in. Time is counted in ticks, so a stall of this node ends no wait.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "protocol/raft/beat.hpp"

namespace troupe::raft {

/// Returns the reason why this release stays out of a cluster below the floor, and the remedy.
std::string low_level_text(level_number level);

/// At most one member is set.
struct floor_verdict {
  bool may_rise = false;
  std::string refusal; // names the members of older releases, and the remedy
  std::string awaited; // completes "it waits for"
  bool operator==(const floor_verdict&) const = default;
};

class floor_core {
public:
  /// A member is forgotten after so many ticks without a beat.
  static constexpr std::uint32_t max_quiet_ticks = 12;
  /// A majority waits so long for the other members, which may run an older release.
  static constexpr std::uint32_t settle_ticks = 20;

  /// `stored` has the domain and level of the store, and `members` its meta group. If the members
  /// are unknown, no majority is ever reached.
  floor_core(node_id self, node_facts stored, membership members)
      : self_(self), stored_(std::move(stored)), members_(std::move(members)) {}

  void on_beat(const beat& from);
  /// Is called once for each `liveness_core::tick`.
  void on_tick();
  /// Ends the wait for a majority at the operator's command. An older release still prevents the
  /// rise, and cancels the command.
  void force() { is_forced_ = !hears(standing::older); }
  floor_verdict verdict() const;

private:
  enum class standing : std::uint8_t { older, waiting, raised };
  struct heard_member {
    standing is = standing::older;
    std::string name;
    std::uint32_t quiet_ticks = 0;
  };

  bool hears(standing what) const;
  bool is_ready(node_id node) const;
  bool has_majority() const;
  std::string refusal() const;

  node_id self_;
  node_facts stored_;
  membership members_;
  std::map<node_id, heard_member> heard_;
  std::uint32_t settled_ticks_ = 0; // with a majority, and without an older release
  bool is_forced_ = false;
};

} // namespace troupe::raft
