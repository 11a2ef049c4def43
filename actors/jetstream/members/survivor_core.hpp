// Decides which streams go on without an operator's rescue, once the catalog has given up a peer
// that is down. docs/internals/raft.md has the argument, under "Survivors".
//
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "actors/jetstream/members/rescue_core.hpp"

namespace troupe::jetstream {

/// Returns the streams that have one of the `absent` nodes as a peer, and no longer want it.
std::vector<assignment_ptr> streams_leaving(const meta_catalog& catalog,
                                            std::span<const raft::node_id> absent);

struct survival_plan {
  rescue_call call;
  std::set<std::uint64_t> lossy; // the ids of memory streams that may lose confirmed messages
};

/// Plans the next step for each of `streams`. Their entries have to be older than the look `now`,
/// so that no replica has been added since: the meta leader refuses an outdated version.
survival_plan plan_survival(const meta_catalog& catalog, std::span<const assignment_ptr> streams,
                            std::span<const raft::node_id> absent, const standings& earlier,
                            const standings& now);

} // namespace troupe::jetstream
