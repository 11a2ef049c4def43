// The node's means of replication, shared by its streams and its meta actor.
//
// Thread: any.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "actors/session/cut_off_accounts.hpp"
#include "protocol/raft/names.hpp"
#include "protocol/release.hpp"

namespace troupe::raft {
class log_writer;
class raft_network;
class store_lineage;
} // namespace troupe::raft

namespace troupe::jetstream {

class cluster_board;
class consumer_board;

class cluster_tools {
public:
  raft::node_id self{};
  std::string system_account;
  shared_level level; // as in store.meta; the manager sets it
  std::shared_ptr<raft::log_writer> log;
  std::shared_ptr<raft::store_lineage> lineage;
  std::shared_ptr<raft::raft_network> network;
  std::shared_ptr<cluster_board> board;
  std::shared_ptr<consumer_board> consumers;
  std::shared_ptr<const std::atomic<bool>> is_lame_duck; // may be null
  /// A write has found no space.
  std::function<bool()> is_disk_full = [] { return false; };
  std::shared_ptr<cut_off_accounts> cut_off = std::make_shared<cut_off_accounts>();
  std::atomic<bool> is_stopping{false};
  /// This node may not write to the cold store, while another one may.
  std::atomic<bool> lacks_cold_claim{false};

  bool is_leaving() const { return is_stopping || (is_lame_duck && *is_lame_duck); }

  /// Also of a node that was not heard since the start, if the catalog has it.
  std::string name_of(raft::node_id node) const {
    const std::lock_guard lock(mutex_);
    const auto at = names_.find(node);
    if (at != names_.end()) return at->second;
    return "Server name unknown at this time (peerID: " + raft::to_text(node) + ")";
  }
  void set_name(raft::node_id node, std::string name) {
    const std::lock_guard lock(mutex_);
    names_[node] = std::move(name);
  }

private:
  mutable std::mutex mutex_;
  std::map<raft::node_id, std::string> names_;
};

} // namespace troupe::jetstream
