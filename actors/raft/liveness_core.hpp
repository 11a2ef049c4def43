// The verdict on each other node and on this one, and when this node beats.
//
// Silence is counted in this node's own ticks, so a node that was stalled accuses nobody.
//
// Pure: beats, routes and ticks come in, and `take_effects` says what follows from them.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/raft/peer_state.hpp"
#include "protocol/raft/silent_server.hpp"

namespace troupe::raft {

enum class liveness_status : std::uint8_t {
  up,
  left,
  no_route,
  silent,
  unfit,
  does_not_hear,
  too_old
};

/// A node's verdict on itself. Its peers count it as up in the first two states.
enum class fitness : std::uint8_t {
  fit,
  late_disk, // its log may be about to stand still
  sick_disk, // its log stands still or has failed
  stalled,   // a reactor does not turn
};

/// A listener sends no beats, so no peer can hear it.
enum class liveness_role : std::uint8_t { member, listener };

struct liveness_effects {
  struct status_change {
    std::string name;
    liveness_status status = liveness_status::up;
  };

  bool must_beat = false;
  /// The groups have to look at the peers again: not for `last_heard` or the rooms.
  bool has_changed = false;
  std::vector<status_change> changes;  // of peers that went up or down
  std::vector<std::string> duplicates; // names of two live processes; at most one in a minute
};

class liveness_core {
public:
  static constexpr std::chrono::milliseconds tick{250};
  /// A peer is silent after so many ticks without a message; in another cluster after twice as
  /// many.
  static constexpr std::uint32_t missing_beats = 6;

  struct peer {
    peer_state state;
    std::uint32_t reactors = 1;
    incarnation replaced{}; // the start before `state.start`
    std::chrono::nanoseconds replaced_at{};
    std::uint32_t quiet_ticks = 0;
    std::uint32_t duplicate_ticks = 0; // in which `replaced` has beaten
    std::uint64_t duplicate_seen = 0;  // the last of them
    bool is_heard = false, has_route = false, hears_us = false, is_fit = false, has_left = false;
    bool has_sick_disk = false, awaits_floor = false;
    bool was_reachable = false; // over its present route
    bool was_cut_off = false;   // it was silent when its last route closed
  };

  /// `own`: this node's first beat, which hears nobody.
  explicit liveness_core(beat own, liveness_role role = liveness_role::member)
      : own_(std::move(own)), role_(role) {}

  void set_facts(node_facts facts);
  void set_fitness(fitness own);
  /// Any code for the node's reasons not to lead.
  void set_reluctance(unsigned reasons) {
    if (std::exchange(reluctance_, reasons) != reasons) effects_.has_changed = true;
  }
  /// False: there is no room for another peer.
  bool on_beat(const beat& from, bool has_route, std::chrono::nanoseconds now);
  /// Another message of the peer's present incarnation has come.
  void on_message(node_id node, std::chrono::nanoseconds now);
  void on_route(node_id node, bool has_route);
  /// A route leads to a node that may not have heard this one yet.
  void on_new_route() { effects_.must_beat = true; }
  void on_tick();

  liveness_effects take_effects() { return std::exchange(effects_, {}); }
  beat next_beat() const;
  bool is_in_own_domain(const node_facts& other) const {
    return other.domain == own_.facts.domain && other.domain != domain_id{};
  }
  const beat& own() const { return own_; }
  fitness own_fitness() const { return fitness_; }
  /// Returns whether this node is unfit while a node of its domain is up, and its disk is not late.
  /// Disks that hang together are thus no reason to move work between their nodes.
  bool stands_aside() const;
  /// Returns the peers that have ceased to be reachable although their route is open.
  silent_servers silent_peers() const;
  const std::map<node_id, peer>& peers() const { return peers_; }

private:
  bool is_superseded(peer& known, const beat& from);
  void report_duplicate(const std::string& name);
  void hear(peer& known, std::chrono::nanoseconds now);
  void judge(peer& known);

  beat own_;
  liveness_role role_;
  fitness fitness_ = fitness::fit;
  std::map<node_id, peer> peers_;
  liveness_effects effects_;
  std::uint64_t ticks_ = 1, next_duplicate_report_ = 0;
  unsigned reluctance_ = 0;
};

} // namespace troupe::raft
