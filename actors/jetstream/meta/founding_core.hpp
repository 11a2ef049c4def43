// Which domain a node is in: whether it stays single, waits, founds a domain or joins one.
//
// Two nodes on empty disks must not found a second domain while the third, which has the data,
// starts slowly. So a node founds only when all its configured routes and gateways are up, and no
// JetStream peer has a domain. A leaf cluster that extends its hub founds none, and its nodes count
// for nothing at the hub until they have joined.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/session/link_census.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/release.hpp"

namespace troupe::jetstream {

/// Another node whose beats arrive.
struct beating_node {
  raft::node_id id{};
  std::string name;
  raft::domain_id domain{};
  bool has_streams = false;
  bool is_outpost = false; // it has a remote by which it may extend a hub
  level_number domain_level = floor_level;
};

struct founding_input {
  raft::domain_id domain{}; // this node's
  bool has_streams = false; // in that domain; without one, in its store
  const link_census& links;
  std::vector<beating_node> peers;
  bool is_forced = false;           // by the operator
  std::chrono::nanoseconds delay{}; // of this step, against the time for which it was planned
  std::vector<beating_node> hub{};  // nodes beyond the leaf connection that this one extends
  bool is_hub_wanted = false;       // an empty node below this one waits for its domain
};

struct founding_step {
  enum class action : std::uint8_t { none, found, join } what = action::none;
  raft::domain_id domain{};        // to join
  bool is_single = false;          // it serves the API alone, as without a cluster
  std::string awaited;             // why it neither founds nor joins
  std::string conflict;            // with another domain
  bool stays_apart = false;        // from a hub that it could extend
  level_number unserved_level = 0; // of `domain`, if it is below the floor or above this release
};

class founding_core {
public:
  using nanos = std::chrono::nanoseconds;

  founding_core(raft::node_id self, nanos now) : self_(self), started_(now) {}
  founding_step step(const founding_input& in, nanos now);

private:
  founding_step form(const founding_input& in, founding_step out, nanos now);
  std::string awaited_peers(const founding_input& in, nanos now) const;

  raft::node_id self_;
  nanos started_;
  std::optional<nanos> ready_since_;
  std::size_t ready_peers_ = 0;
  raft::domain_id of_hub_{}; // the last one that it has shared with its hub
};

} // namespace troupe::jetstream
