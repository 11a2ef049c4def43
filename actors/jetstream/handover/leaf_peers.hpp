// The peers that this node reaches only across a leaf connection. A route or a gateway that goes
// down does not make its server one of them.
//
// Thread: any. The meta actor writes, the relays read.
#pragma once

#include <mutex>
#include <set>

#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class leaf_peers {
public:
  struct sighting {
    bool has_outpost = false; // this node or the peer extends a hub
    bool is_linked = false;   // by a route, or by a gateway to its cluster
  };

  void on_peer(raft::node_id node, sighting now) {
    const std::lock_guard lock(mutex_);
    if (now.is_linked) ever_linked_.insert(node);
    if (now.has_outpost && !ever_linked_.contains(node)) beyond_leaf_.insert(node);
    else beyond_leaf_.erase(node);
  }
  bool contains(raft::node_id node) const {
    const std::lock_guard lock(mutex_);
    return beyond_leaf_.contains(node);
  }

private:
  mutable std::mutex mutex_;
  std::set<raft::node_id> ever_linked_, beyond_leaf_;
};

} // namespace troupe::jetstream
