// What a server knows of its leaf connections: the values behind /leafz, and behind their part of
// the other monitoring pages.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/observe/cluster_snapshot.hpp"

namespace troupe::observe {

/// A leaf connection, or a remote that has none. As for a route, but `rid` is the connection's id
/// among those of clients, and `account` is always set.
struct leaf_link_snapshot : route_snapshot {
  std::string remote_cluster;
  std::string proxy_key; // of the trusted proxy that it came through
  bool spoke = false;    // this server is
  bool isolated = false;
  bool websocket = false;
  /// Of a remote: its position in `leaf_options::remotes`.
  size_t remote_index = 0;
};

struct leaf_snapshot {
  int port = 0;                            // where leaf nodes connect; 0: nowhere
  std::vector<leaf_link_snapshot> links;   // by id
  std::vector<leaf_link_snapshot> missing; // enabled remotes without a connection
  std::optional<wall_time> cert_not_after; // of the listener
  std::vector<ended_link> ended{};         // the latest ones
};

} // namespace troupe::observe
