// The leads of this node that `spread_core` may move, and the way to their streams.
//
// Thread: any.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class movable_leads {
public:
  /// `hand_over` only sends a message.
  void add(std::uint64_t stream, std::function<void(raft::node_id)> hand_over) {
    const std::lock_guard lock(mutex_);
    leads_[stream] = std::move(hand_over);
  }
  void remove(std::uint64_t stream) {
    const std::lock_guard lock(mutex_);
    leads_.erase(stream);
  }
  std::set<std::uint64_t> streams() const {
    const std::lock_guard lock(mutex_);
    std::set<std::uint64_t> ids;
    for (const auto& [id, hand_over] : leads_)
      ids.insert(ids.end(), id);
    return ids;
  }
  void hand_over(std::uint64_t stream, raft::node_id to) const {
    const std::lock_guard lock(mutex_);
    if (const auto at = leads_.find(stream); at != leads_.end()) at->second(to);
  }

private:
  mutable std::mutex mutex_;
  std::map<std::uint64_t, std::function<void(raft::node_id)>> leads_;
};

} // namespace troupe::jetstream
