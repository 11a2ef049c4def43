#include "actors/jetstream/handover/spread_core.hpp"

#include <algorithm>

namespace troupe::jetstream {

bool spread_core::is_due(const std::map<raft::node_id, raft::incarnation>& up, nanos delay,
                         nanos now) {
  if (up != up_) {
    up_ = up;
    tried_.clear();
    waits_since_ = now;
  }
  const nanos wait = std::max<nanos>(tried_.empty() ? delay : nanos{}, round_interval);
  return delay > nanos{} && !up_.empty() && now - waits_since_ >= wait;
}

std::vector<spread_core::move>
spread_core::plan(const std::vector<stream_directory::entry>& streams,
                  const std::set<std::uint64_t>& movable, nanos now) {
  std::map<raft::node_id, std::int64_t> leads;
  for (const stream_directory::entry& one : streams)
    if (one.stream->peers.size() > 1 && one.figures.is_served) ++leads[one.sender];
  const auto is_up = [this](raft::node_id node) { return node == self_ || up_.contains(node); };
  std::vector<move> moves;
  for (const stream_directory::entry& one : streams) {
    const listed_stream& stream = *one.stream;
    if (!movable.contains(stream.id) || stream.is_changing
        || !std::ranges::all_of(stream.peers, is_up))
      continue;
    raft::node_id to = self_;
    for (const raft::node_id peer : stream.peers)
      if (leads[peer] < leads[to] && !tried_.contains({stream.id, peer})) to = peer;
    if (leads[self_] - leads[to] < 2) continue;
    --leads[self_];
    ++leads[to];
    tried_.insert(moves.emplace_back(stream.id, to));
    if (moves.size() == moves_per_round) break;
  }
  if (moves.empty()) tried_.clear();
  waits_since_ = now;
  return moves;
}

} // namespace troupe::jetstream
