// The servers that a group waits for. Thread: the port's reactor.
#pragma once

#include <span>
#include <string>

#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/jetstream/stream/peer_wish.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

/// "n1, n2": sorted, and cut off after ten.
std::string name_list(std::span<const raft::node_id> nodes, const cluster_tools& tools);
/// " (down: n1, n2)", or nothing if all are up.
std::string missing_text(std::span<const raft::node_id> nodes, const raft::raft_port& port,
                         const cluster_tools& tools);
/// A member is stranded if it has no leader while another member, or one of `holders`, is down.
stranded_board::standing standing_of(const raft::group_member& member, const raft::raft_port& port,
                                     std::span<const raft::node_id> holders = {});
/// Tells the operator that the stream may have lost confirmed messages. `how` follows its name.
void report_possible_loss(const std::string& account, const std::string& stream,
                          const std::string& how);

} // namespace troupe::jetstream
