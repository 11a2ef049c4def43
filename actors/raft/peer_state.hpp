// Another node, as this node's groups see it.
#pragma once

#include <chrono>
#include <string>

#include "protocol/raft/beat.hpp"

namespace troupe::raft {

struct peer_state {
  node_id id{};
  node_facts facts;
  incarnation start{};                   // of its process
  bool is_up = false;                    // it is heard, hears this node, and is fit
  std::chrono::nanoseconds last_heard{}; // on the reactors' clock, exact to a beat
  level_number level = first_level;      // the highest of the protocol that it speaks
  std::string release{};
  bool has_sick_disk = false; // it would be up, but its log stands still or has failed
  bool is_too_old = false;    // for the level of its domain, or its store is below the floor

  /// Returns whether the node can take part in work that needs no disk.
  bool is_reachable() const { return is_up || has_sick_disk; }
};

} // namespace troupe::raft
