// The values that a replica and the catalog exchange about the stream's servers.
#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "protocol/jetstream/cluster_info.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

/// A change that is under way, as one version of the stream's entry has it. Immutable.
struct peer_wish {
  std::vector<raft::node_id> wanted; // sorted
  desired_info shown;                // without replicas and status
  /// Any thread: the group has committed this version, and exactly these voters.
  std::function<void()> on_reached;
  /// The node was no peer before the change, and has not restarted since it heard of this version.
  bool adds_this_node = false;
  std::vector<raft::node_id> origin{}; // the peers before the change
};

/// The position of a replica whose group lacks a quorum, for a rescue. Any thread.
class stranded_board {
public:
  struct standing {
    bool is_stranded = false;
    bool is_whole = false; // its files have no hole, and await no transfer
    raft::log_position last;
    std::vector<raft::node_id> settled_voters{}; // empty unless `group_member::has_settled_members`
    bool operator==(const standing&) const = default;
  };

  standing read() const {
    const std::lock_guard lock(mutex_);
    return latest_;
  }
  void write(const standing& now) {
    const std::lock_guard lock(mutex_);
    latest_ = now;
  }

private:
  mutable std::mutex mutex_;
  standing latest_;
};

} // namespace troupe::jetstream
