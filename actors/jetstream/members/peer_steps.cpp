#include "actors/jetstream/members/peer_steps.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

namespace {

void admit_wanted(stream_assignment& stream) {
  for (const raft::node_id node : stream.moves.change.wanted)
    if (!has_node(stream.peers, node) && !has_node(stream.moves.leaving, node))
      stream.peers.push_back(node);
}

} // namespace

void wish_peers(stream_assignment& stream, std::vector<raft::node_id> wanted, change_kind kind,
                std::int64_t now, std::uint64_t new_group) {
  if (stream.group() == 0) {
    stream.moves.group = new_group;
    stream.moves.founder = stream.peers.front();
  }
  peer_change& change = stream.moves.change;
  if (!stream.is_changing()) change = {kind, {}, stream.peers, stream.config, now};
  change.kind = kind;
  change.wanted = std::move(wanted);
  std::ranges::sort(change.wanted);
  stream.assigned = assigned_long_ago;
  admit_wanted(stream);
}

void settle_peers(stream_assignment& stream) {
  const peer_change change = std::exchange(stream.moves.change, {});
  for (const raft::node_id node : std::exchange(stream.peers, {}))
    (has_node(change.wanted, node) ? stream.peers : stream.moves.leaving).push_back(node);
}

void confirm_leaving(stream_assignment& stream, raft::node_id node) {
  std::erase(stream.moves.leaving, node);
  admit_wanted(stream);
}

void keep_pair(stream_assignment& stream, raft::node_id survivor, raft::node_id absent) {
  for (const raft::node_id node : std::exchange(stream.peers, {}))
    (node == survivor || node == absent ? stream.peers : stream.moves.leaving).push_back(node);
  stream.moves.change.wanted = {survivor};
}

void rescue_on(stream_assignment& stream, raft::node_id survivor) {
  stream.peers = {survivor};
  stream.moves.change = {};
  stream.moves.evacuated.clear();
  stream.assigned = assigned_long_ago;
}

} // namespace troupe::jetstream
