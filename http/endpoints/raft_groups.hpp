// The node's Raft groups as one list, for the pages that show them. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/replication_snapshot.hpp"

namespace troupe::http {

/// Points into the snapshot.
struct shown_group {
  std::string_view account, stream; // the meta group has no stream
  std::string_view name;
  const cluster_info* info = nullptr;
  const observe::group_snapshot* member = nullptr;

  /// "leader", "follower" or "leaderless".
  std::string_view role() const;
  /// Committed entries that the slowest other member lacks. Only a leader knows them.
  std::uint64_t lag() const;
};

/// The meta group first, then by account and stream.
std::vector<shown_group> groups_of(const observe::jetstream_snapshot& all);
/// The member `raft` of /actorz, if the node is in a JetStream cluster.
void write_raft_summary(json_writer& w, const observe::jetstream_snapshot& all);

} // namespace troupe::http
