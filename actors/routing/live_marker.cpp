#include "actors/routing/live_marker.hpp"

#include <algorithm>

#include "actors/routing/shard_core.hpp"

namespace troupe::routing {

queue_members markers_of(const shard_core& shard, std::string_view subject,
                         std::string_view queue) {
  return shard.members_of(with_marker_prefix(subject), with_marker_prefix(queue));
}

std::vector<std::string> live_groups_in(shard_core& shard, std::string_view subject) {
  std::vector<std::string> shared, live; // copies: the second match may end the first result
  for (const queue_match& group : shard.match(subject).queues)
    if (is_shared_group(group.name)) shared.emplace_back(group.name);
  if (shared.empty()) return live;
  std::sort(shared.begin(), shared.end());
  const std::string marked = with_marker_prefix(subject);
  for (const queue_match& group : shard.match(marked).queues) {
    if (!is_marker_group(group.name)) continue;
    const std::string_view name = group.name.substr(live_marker_prefix.size());
    if (std::binary_search(shared.begin(), shared.end(), name)) live.emplace_back(name);
  }
  return live;
}

} // namespace troupe::routing
