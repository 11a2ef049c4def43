// The subjects by which the nodes of a domain find each other in an account. No client can use
// them. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/peer/handover_group.hpp"
#include "protocol/peer/publish_group.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

/// Takes the requests that other nodes pass on to this one.
inline std::string forward_subject(raft::node_id to) {
  return std::string(raft::subject_prefix) + raft::to_text(to) + ".API";
}

inline constexpr std::string_view answer_prefix = "$NRG.T.A.";
static_assert(is_private_subject(answer_prefix));

/// Takes the answers to the requests that this node has passed on for clients on that reactor.
inline std::string answer_subject(raft::node_id node, unsigned reactor, std::string_view number) {
  return std::string(answer_prefix) + raft::to_text(node) + '.' + std::to_string(reactor) + '.'
         + std::string(number);
}
/// Matches the answer subjects of all reactors of the node.
inline std::string answers_filter(raft::node_id node) {
  return std::string(answer_prefix) + raft::to_text(node) + ".*.*";
}
/// The only private subjects that an answer may go to.
inline bool is_answer_subject(std::string_view subject) {
  return is_private_subject(subject) && subject.starts_with(answer_prefix);
}

/// Nothing is published here. A node subscribes while it serves the stream, so other nodes learn of
/// a leader on the account's route, together with the interest in the stream's subjects.
inline std::string leader_subject(std::uint64_t stream, raft::node_id node) {
  return leader_subject_of(publish_group(stream), raft::to_text(node));
}

/// Exactly one node takes each message, even while two believe that they lead.
inline std::string stream_queue(std::uint64_t stream) { return "_sys_." + std::to_string(stream); }

inline std::string api_queue_group(std::string_view domain) {
  return std::string(gate_group).append(domain.empty() ? "" : ".").append(domain);
}

} // namespace troupe::jetstream
