#include "actors/jetstream/report/figure_outbox.hpp"

#include <algorithm>

namespace troupe::jetstream {

void figure_outbox::set_peers(const std::map<raft::node_id, raft::incarnation>& peers) {
  std::erase_if(peers_, [&](const auto& known) {
    const auto at = peers.find(known.first);
    return at == peers.end() || at->second != known.second.start;
  });
  for (const auto& [node, start] : peers)
    if (!peers_.contains(node)) peers_[node] = {start, served_, 0};
}

void figure_outbox::put(const stream_figures& figures) {
  if (figures.is_served) served_[figures.id] = figures;
  else served_.erase(figures.id);
  for (auto& [node, queue] : peers_)
    queue.due[figures.id] = figures;
}

std::vector<stream_figures> figure_outbox::next_of(const by_id& all, std::uint64_t& last,
                                                   std::size_t most) {
  std::vector<stream_figures> out;
  for (auto at = all.upper_bound(last); out.size() < std::min(most, all.size()); ++at) {
    if (at == all.end()) at = all.begin();
    out.push_back(at->second);
    last = at->first;
  }
  return out;
}

std::vector<stream_figures> figure_outbox::repeat_some() {
  std::vector<stream_figures> out = next_of(served_, last_repeated_, repeated_at_once);
  for (const stream_figures& one : out)
    put(one);
  return out;
}

std::vector<stream_figures> figure_outbox::take(raft::node_id peer) {
  peer_queue& queue = peers_.at(peer);
  std::vector<stream_figures> out = next_of(queue.due, queue.last, most_per_message);
  for (const stream_figures& one : out)
    queue.due.erase(one.id);
  return out;
}

} // namespace troupe::jetstream
