// The orders of the meta actor to the manager, which may wait for the disk and for streams. The
// manager carries them out in their order, and calls each `done` once, on its own thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/jetstream/meta/meta_calls.hpp"
#include "storage/log/log_records.hpp"

namespace troupe::jetstream {

/// The stored state of the meta group.
struct stored_meta {
  storage::stored_group group;
  std::optional<catalog_snapshot> snapshot; // nothing: the file is missing or damaged
};

/// Reads it. If the store has no domain or another one, it first forgets that one's meta group.
struct open_domain {
  raft::domain_id domain{};
  bool founds = false;              // this node is the only voter
  level_number level = first_level; // with which a store begins that domain
  std::function<void(result<stored_meta>)> done;
};

/// Raises the level of the store and of the node first, if the catalog's is higher.
struct save_catalog {
  catalog_snapshot snapshot;
  level_number level = first_level;
  std::function<void(result<void>)> done;
};

struct plan_outcome {
  std::vector<std::uint64_t> removed;
  std::optional<offer_call> unlisted; // if the plan has asked
  bool has_failed = false;            // a part is to be tried again
  std::vector<stream_version> left{}; // their replicas are deleted here
};

/// Brings this node's streams in line with a committed catalog.
struct apply_plan {
  raft::domain_id domain{};
  std::vector<stream_tombstone> tombstones; // of this node
  std::vector<assignment_ptr> streams;      // that have changed, wherever they are
  bool has_all_streams = false;             // also those that have not changed
  /// This node has never had a replica of a stream that was assigned after this entry ...
  raft::log_index files_sound_after{};
  raft::log_index memory_sound_after{}; // ... nor, since its start, of one in memory after this
  bool wants_unlisted = false;
  /// This node is being removed, so the catalog adopts none of its streams.
  bool is_departing = false;
  std::function<void(stream_version)> on_reached; // see `peer_wish`
  std::map<raft::node_id, std::string> clusters;  // of all nodes
  std::function<void(plan_outcome)> done;
};

struct report_node {
  report_call wanted;
  std::function<void(node_report)> done;
};

/// This node was removed from its cluster; no later start may serve its streams.
struct save_dismissal {
  std::function<void(result<void>)> done;
};

struct hand_over_copy {
  consumers_call asked;
  std::function<void(result<consumer_page>)> done;
};

/// This node's imported copy goes on.
struct release_copy {
  held_copy which;
  std::vector<storage::stored_consumer> consumers; // of the other copies
  std::function<void(result<void>)> done;
};

using local_order = std::variant<open_domain, save_dismissal, save_catalog, apply_plan, report_node,
                                 hand_over_copy, release_copy>;
using local_order_ptr = std::shared_ptr<const local_order>;

} // namespace troupe::jetstream
