// A server whose connections are open, but which sends no heartbeats, does not hear this one, or
// has a stalled reactor.
//
// Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

struct silent_server {
  node_id node{};
  std::string name;
  /// Another server of its cluster is heard, so the fault is not the line to that cluster.
  bool has_heard_neighbour = false;
  /// The route of its beats has closed since. Its older links are still silent, but a new one is
  /// not: that may lead to another process, which sends no beats.
  bool has_lost_route = false;

  bool operator==(const silent_server&) const = default;
};
using silent_servers = std::vector<silent_server>;

/// Returns nullptr if the server of that name is not silent.
inline const silent_server* find_silent(const silent_servers& all, std::string_view name) {
  const auto at = std::ranges::find(all, name, &silent_server::name);
  return at == all.end() ? nullptr : &*at;
}

} // namespace troupe::raft
