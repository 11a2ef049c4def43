// The next step of a stream's leader towards the voters that the catalog wants. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

struct wish_input {
  raft::node_id self{};
  std::span<const raft::node_id> wanted;  // sorted
  std::span<const raft::node_id> holders; // the catalog lets them have a replica
  const raft::membership& members;
  bool are_members_committed = false;
  bool are_files_checked = false;
};

struct wish_step {
  enum class phase : std::uint8_t {
    blocked, // `awaited` have to delete their earlier replicas
    copying, // `awaited` do not vote yet
    handing_over,
    checking, // the leader reads its files, since it is to have the only replica
    removing,
    reached,
  } what = phase::removing;
  std::vector<raft::node_id> voters; // for `group_member::want_voters`
  std::vector<raft::node_id> awaited;
};

/// No voter leaves before all wanted nodes vote, and the leader never removes itself.
wish_step next_wish_step(const wish_input& in);

} // namespace troupe::jetstream
