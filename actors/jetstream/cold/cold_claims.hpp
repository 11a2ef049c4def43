// What this node knows of its cluster's claims. The cold actor writes it, and streams read it.
//
// Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/cold/blob_store.hpp"
#include "storage/data_key.hpp"

namespace troupe::jetstream {

struct claim_state;

class cold_claims {
public:
  struct view {
    bool may_write = false;    // this node finds the cluster's claim, and is not `read_only`
    std::uint64_t counted = 0; // the hourly claims so far
    std::uint64_t to_wait = 0; // so many of them make `delete_after`
    storage::data_key_ptr key; // seals the heads of objects; null without a `key`
    /// `counted` is up to date. Otherwise no order may take it, or its wait would be too short.
    bool may_order = false;
  };
  /// The whole of it, for monitoring and commands.
  struct report {
    view now{};
    std::shared_ptr<const claim_state> state{}; // null until the node has its catalog
    std::string missing_claim{}, foreign_claim{};
    std::uint64_t restarts = 0; // of the cold actor
    std::string last_error{};
  };

  view get() const;
  report whole() const;
  /// Returns whether another node has said in its beats that it finds the cluster's claim.
  bool is_found_by(raft::node_id node) const;
  /// Lists the claims, and fails unless the catalog knows them all. Waits for the cold store.
  result<void> check_sole(storage::blob_store& store) const;

  void set(report next);
  void set_finders(std::vector<raft::node_id> nodes);

private:
  mutable std::mutex mutex_;
  report report_;
  std::vector<raft::node_id> finders_;
};

} // namespace troupe::jetstream
