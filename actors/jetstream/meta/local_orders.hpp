// The orders of the meta actor to the manager, and their outcomes. Orders for the domain's files
// are carried out in their sequence, and so are those for one stream. Pure.
#pragma once

#include <cstdint>
#include <map>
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
  found_catalog file; // nothing: the file is missing or damaged
};

/// Reads it. If the store has no domain or another one, it first forgets that one's meta group.
struct open_domain {
  raft::domain_id domain{};
  bool founds = false;              // this node is the only voter
  level_number level = floor_level; // with which a store begins that domain
};

/// Raises the level of the store and of the node first, if the catalog's is higher.
struct save_catalog {
  catalog_snapshot snapshot;
  level_number level = floor_level;
};

/// For a transfer, on the thread of the catalog's file.
struct encode_catalog {
  catalog_snapshot snapshot;
  level_number level = floor_level;
};
struct parse_catalog {
  std::string bytes;
  raft::domain_id domain{};
};

/// Brings this node's streams in line with a committed catalog. Its outcome follows those of all
/// its streams; the next plan need not wait for it.
struct apply_plan {
  raft::domain_id domain{};
  std::vector<stream_tombstone> tombstones; // of this node
  std::vector<assignment_ptr> streams;      // that have changed, wherever they are
  bool has_all_streams = false;             // also those that have not changed
  /// This node has never had a replica of a stream that was assigned after this entry ...
  raft::log_index files_sound_after{};
  raft::log_index memory_sound_after{}; // ... nor, since its start, of one in memory after this
  /// This node is being removed, so the catalog adopts none of its streams.
  bool is_departing = false;
  std::map<raft::node_id, std::string> clusters; // of all nodes
};

/// The part of a plan for one stream, where the meta actor has to act on it.
struct stream_outcome {
  enum class kind : std::uint8_t {
    removed,    // by its tombstone
    peers_done, // see `peers_report`
    failed,     // it is to be tried again
  };

  kind what = kind::failed;
  std::uint64_t id = 0;
  stream_version stream;
};

/// Lists the streams that this node has, and the catalog has not named.
struct offer_streams {
  raft::domain_id domain{};
  bool is_first = false; // it waits for those that the node has begun to create alone
};

struct report_node {
  report_call wanted;
};

/// This node was removed from its cluster; no later start may serve its streams.
struct save_dismissal {};

struct hand_over_copy {
  consumers_call asked;
};

/// This node's imported copy goes on.
struct release_copy {
  held_copy which;
  std::vector<storage::stored_consumer> consumers; // of the other copies
};

using local_order =
    std::variant<open_domain, save_dismissal, save_catalog, apply_plan, offer_streams, report_node,
                 hand_over_copy, release_copy, encode_catalog, parse_catalog>;
using order_outcome =
    std::variant<result<void>, result<stored_meta>, result<consumer_page>, offer_call, node_report,
                 stream_outcome, result<std::string>, result<found_catalog>>;

struct numbered_order {
  std::uint64_t number = 0; // from 1
  local_order what;
};
struct order_result {
  std::uint64_t number = 0; // 0 for a `stream_outcome`
  order_outcome outcome;
};
using numbered_order_ptr = std::shared_ptr<const numbered_order>;
using order_result_ptr = std::shared_ptr<order_result>;

} // namespace troupe::jetstream
