// Which groups a rescue concerns, and from whose replica each goes on. Pure.
#pragma once

#include <map>
#include <optional>

#include "actors/jetstream/meta/meta_calls.hpp"

namespace troupe::jetstream {

/// The answers of the nodes that are up: by group, then by node.
using standings = std::map<std::uint64_t, std::map<raft::node_id, stranded_board::standing>>;

/// The node with the longest whole log among `members`. Nothing unless all replicas were stranded
/// in both looks: an election takes a moment.
std::optional<raft::node_id> choose_survivor(std::uint64_t group, const standings& earlier,
                                             const standings& now,
                                             const std::vector<raft::node_id>& members);

struct rescue_plan {
  rescue_call call;
  /// Streams whose messages are only on servers that are down and not removed.
  std::vector<std::string> without_copy;
  /// Streams that a further look may add: a replica takes a moment to open.
  std::vector<std::string> undecided;
};

/// `given`: the name of the streams in any account, or "account/stream"; empty: all.
bool names_stream(std::string_view given, const std::string& account, const std::string& stream);

/// Of the streams that `name` names.
rescue_plan plan_rescue(const meta_catalog& catalog, std::string_view name,
                        const standings& earlier, const standings& now);

} // namespace troupe::jetstream
