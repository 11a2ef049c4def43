// Ids that follow from names, and the subjects of replication. Pure.
#pragma once

#include <string>
#include <string_view>

#include "protocol/raft/ids.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::raft {

/// No client publishes or receives subjects with this prefix, in any account.
inline constexpr std::string_view subject_prefix = private_prefix;

/// As nats-server derives its peer id: `n0` gives `6DVFpukC`.
node_id node_id_of(std::string_view server_name);
/// Always eight characters of `0-9A-Za-z`, whatever bytes a peer has sent.
std::string to_text(node_id node);
/// The same on all nodes and in all releases.
lane_number lane_of(std::string_view account, std::string_view stream);

} // namespace troupe::raft
