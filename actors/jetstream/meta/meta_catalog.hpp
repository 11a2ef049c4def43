// The state of the meta group: the nodes and streams of a domain. It has no consumers.
//
// Pure. A copy shares the assignments.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/jetstream/manager/stream_registry.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct catalog_node {
  raft::node_id id{};
  std::string name, cluster;
  std::vector<std::string> tags;
  bool has_offered = false; // the streams that it had before it joined are adopted or put aside
  bool operator==(const catalog_node&) const = default;
};

struct stream_assignment {
  std::uint64_t id = 0; // also of its folder and its group
  std::string account, name, config;
  std::int64_t created = 0;
  std::vector<raft::node_id> peers; // the first one is to lead at first
  /// The entries that have added it and changed it last; `apply` sets them. An adopted stream
  /// counts as added by the first entry.
  raft::log_index assigned{}, version{};
};
using assignment_ptr = std::shared_ptr<const stream_assignment>;

/// The only order on which a node deletes a stream's files.
struct stream_tombstone {
  std::uint64_t id = 0;
  std::string account, name;
  std::vector<raft::node_id> nodes; // that have not confirmed it
};

struct stream_removal {
  std::string account, name;
};
struct removals_done {
  raft::node_id node{};
  std::vector<std::uint64_t> ids;
};
using catalog_command =
    std::variant<catalog_node, stream_assignment, stream_removal, removals_done>;

/// The replicas and reservations of one node.
struct node_load {
  std::int64_t streams = 0, groups = 0, first_peer_of = 0;
  std::int64_t reserved_memory = 0, reserved_storage = 0;
};

struct catalog_account {
  stream_registry registry;
  std::map<std::string, assignment_ptr, std::less<>> streams;
};

class meta_catalog {
public:
  /// Errors: a stream has no peers, or a configuration that this release cannot read.
  result<void> apply(raft::log_index at, const catalog_command& command);

  const std::map<raft::node_id, catalog_node>& nodes() const { return nodes_; }
  const std::map<std::string, catalog_account, std::less<>>& accounts() const { return accounts_; }
  const std::map<std::uint64_t, stream_tombstone>& tombstones() const { return tombstones_; }
  /// An empty one if it has no streams.
  const catalog_account& account(std::string_view name) const;
  assignment_ptr find(std::string_view account, std::string_view stream) const;
  node_load load_of(raft::node_id node) const;

  std::string encode() const;
  /// Safe on any bytes.
  static result<meta_catalog> decode(std::string_view bytes);

private:
  result<void> put(stream_assignment stream);
  void remove(const stream_removal& which);
  void confirm(const removals_done& done);
  void count(const stream_assignment& stream, const stream_config& config, std::int64_t sign);

  std::map<raft::node_id, catalog_node> nodes_;
  std::map<std::string, catalog_account, std::less<>> accounts_; // none is empty
  std::map<std::uint64_t, stream_tombstone> tombstones_;
  std::map<raft::node_id, node_load> loads_;
};

std::string encode_command(const catalog_command& command);
std::optional<catalog_command> decode_command(std::string_view bytes);

/// The catalog as of an entry: the content of its file, and of its transfer.
struct catalog_snapshot {
  raft::domain_id domain{};
  raft::log_position at;
  raft::membership members;
  std::string catalog;
};

std::string encode_snapshot(const catalog_snapshot& snapshot);
std::optional<catalog_snapshot> decode_snapshot(std::string_view bytes);

void fields(auto& io, stream_assignment& x) {
  io(x.id, x.account, x.name, x.config, x.created, x.peers, x.assigned, x.version);
}
void fields(auto& io, removals_done& x) { io(x.node, x.ids); }

} // namespace troupe::jetstream
