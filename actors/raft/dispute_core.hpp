// Decides which side gives way when a leader contradicts an entry that this member has committed.
//
// The member yields to a leader that a quorum follows. Any other one is a *rival*: it has won by a
// log that only looks newer, and gets no votes for a while, so that the majority elects one of its
// own. If that fails though all voters are up, the member yields to the rival.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <variant>

#include "protocol/raft/raft_message.hpp"

namespace troupe::raft {

class dispute_core {
public:
  using time = std::chrono::nanoseconds;
  static constexpr std::chrono::seconds timeout{10};

  enum class verdict : std::uint8_t { report, refuse, yield };
  struct standing {
    bool is_established = false;   // the leader that contradicts
    bool has_other_leader = false; // this member is current with it
    bool are_voters_up = false;
  };

  /// `report` is the first refusal of this leader.
  verdict on_contradiction(node_id leader, standing found, time now) {
    const auto [rival, is_first] = rivals_.try_emplace(leader, now + timeout);
    if (!found.has_other_leader
        && (found.is_established || (found.are_voters_up && now >= rival->second)))
      return verdict::yield;
    if (now >= rival->second) rival->second = now + timeout;
    return is_first ? verdict::report : verdict::refuse;
  }

  bool ignores(node_id from, const raft_message& message, time now) const {
    const auto rival = rivals_.find(from);
    if (rival == rivals_.end() || now >= rival->second) return false;
    const auto* append = std::get_if<append_request>(&message.body);
    return append != nullptr ? !append->is_established
                             : std::holds_alternative<vote_request>(message.body);
  }

  bool has_rivals() const { return !rivals_.empty(); }
  /// The member is current with this leader.
  void on_current(node_id leader) {
    if (!rivals_.contains(leader)) rivals_.clear();
  }

private:
  std::map<node_id, time> rivals_; // ignored until then; the port bounds their number
};

} // namespace troupe::raft
