// The part of `shard_actor` that passes on a queue group's message which no member here took.
#include "actors/routing/live_marker.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe::routing {

void shard_actor::redraw(const queue_match& q, const message& m, uint8_t hops) {
  queue_match others{q.name, {}, q.remote, 0, 0};
  queue_members markers;
  if (follows_markers(q.name, hops)) markers = markers_of(core_, m.subject, q.name);
  if (!markers.remote.empty()) others.remote = markers.remote;
  for (const remote_weight& one : others.remote)
    others.total_weight += one.weight;
  deliver_queue(others, m, hops);
}

} // namespace troupe::routing
