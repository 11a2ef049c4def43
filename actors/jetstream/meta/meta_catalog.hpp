// The state of the meta group: the nodes and streams of a domain, and the durable consumers of its
// memory streams.
//
// Pure. A copy shares the assignments.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/jetstream/cold/claim_state.hpp"
#include "actors/jetstream/consumer/consumer_lists.hpp"
#include "actors/jetstream/manager/stream_registry.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/release.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct catalog_node {
  raft::node_id id{};
  std::string name, cluster;
  std::vector<std::string> tags;
  bool has_offered = false; // the streams that it had before it joined are adopted or put aside
  bool operator==(const catalog_node&) const = default;
};

inline bool has_node(std::span<const raft::node_id> nodes, raft::node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

enum class node_role : std::uint8_t {
  member = 0,
  draining = 1, // removed by an operator; it votes until it has handed its streams over
  removed = 2,
  lost = 3, // left out by a rescue of the meta group, so its log may contradict the group's
};

struct node_departure {
  raft::node_id node{};
  node_role role = node_role::removed;
};

struct domain_state {
  level_number level = first_level; // of the protocol: writers use nothing above it
  std::uint16_t rescues = 0;        // of the meta group
  std::vector<node_departure> departures;
};

enum class change_kind : std::uint8_t { scaling = 0, move = 1 };

struct peer_change {
  change_kind kind = change_kind::scaling;
  std::vector<raft::node_id> wanted; // sorted; empty: there is no change
  std::vector<raft::node_id> origin; // the peers before it
  std::string origin_config;
  std::int64_t began = 0;
};

/// See members/peer_steps.hpp.
struct stream_moves {
  std::uint64_t group = 0; // 0: the stream's id
  raft::node_id founder{}; // whose files the group begins with
  /// The group has removed these nodes: the order to delete their replicas, until they confirm it.
  std::vector<raft::node_id> leaving;
  peer_change change;
  /// The replica that the stream lacks does not go back to these nodes, until they have restarted.
  std::vector<raft::node_id> evacuated{};
  bool has_cold = false; // as in `stream_meta`, which each new replica gets from here
};

/// As `assigned`: any node may have had the stream before, so a new replica starts in doubt.
inline constexpr raft::log_index assigned_long_ago{1};

struct stream_assignment {
  std::uint64_t id = 0; // also of its folder
  std::string account, name, config;
  std::int64_t created = 0;
  std::vector<raft::node_id> peers; // all that have a replica; the first one is to lead at first
  /// The entries that have added it and changed it last; `apply` sets them. After a rescue
  /// of the meta group the version leaps, since replicas may know those of lost entries.
  raft::log_index assigned{}, version{};
  stream_moves moves{};
  /// Why this release cannot read `config`; the registry then has its outline. `apply` sets it.
  std::string unsupported{};
  /// The peers that no leader can demote or outvote by an outdated wish of the present change.
  /// `apply` sets it. It is not stored, so a catalog that is loaded during a change knows none.
  std::vector<raft::node_id> steady{};

  bool is_changing() const { return !moves.change.wanted.empty(); }
  /// The node is barred, and has deleted its replica.
  bool is_evacuated_from(raft::node_id node) const {
    return has_node(moves.evacuated, node) && !has_node(peers, node)
           && !has_node(moves.leaving, node);
  }
  /// The peers that it has once no change is under way.
  const std::vector<raft::node_id>& goal() const {
    return is_changing() ? moves.change.wanted : peers;
  }
  /// Its `num_replicas` before the change that is under way.
  std::int64_t origin_replicas() const {
    return outline_stream_config(name, moves.change.origin_config).num_replicas;
  }
  /// 0: it has one replica, and needs none.
  std::uint64_t group() const {
    if (peers.size() == 1 && !is_changing()) return 0;
    return moves.group != 0 ? moves.group : id;
  }
  std::string label() const { return "'" + account + " > " + name + "'"; }
};
using assignment_ptr = std::shared_ptr<const stream_assignment>;

/// The order to delete the files of a deleted stream.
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
/// Reserves name, subjects and limits until a stream of that name is adopted. The first peer
/// restores it, and has chosen the id, which is not that of the stream.
struct restore_begin {
  stream_assignment stream;
};
struct restore_end {
  std::uint64_t id = 0;
  std::string account, name;
};
using catalog_command =
    std::variant<catalog_node, stream_assignment, stream_removal, removals_done, domain_state,
                 restore_begin, restore_end, consumer_edit, claim_edit>;

/// The replicas and reservations of one node.
struct node_load {
  std::int64_t streams = 0, groups = 0, first_peer_of = 0, leaving = 0;
  std::int64_t reserved_memory = 0, reserved_storage = 0;
};

/// The bytes that an entry counts with. The constant stands for its other fields.
constexpr std::uint64_t catalog_weight(std::size_t config_bytes) { return config_bytes + 512; }

struct catalog_account {
  stream_registry registry;
  std::map<std::string, assignment_ptr, std::less<>> streams;
  std::uint64_t weight = 0;

  void put(stream_assignment stream, const stream_config& config);
  void erase(const std::string& name);
};
using catalog_accounts = std::map<std::string, catalog_account, std::less<>>; // none is empty
/// An empty one if it is missing.
const catalog_account& account_in(const catalog_accounts& all, std::string_view name);

/// The content of a catalog. It shares the assignments, so it is cheap to make. Any thread.
struct catalog_image {
  std::vector<catalog_node> nodes;
  std::vector<assignment_ptr> streams;
  std::vector<stream_tombstone> tombstones;
  domain_state domain;
  std::vector<assignment_ptr> restores;
  std::vector<consumer_edit> consumers;
  std::shared_ptr<const claim_state> claims{};

  /// At the level of its domain.
  std::string encode() const;
};

class meta_catalog {
public:
  /// Errors: a stream has no peers, or this release does not speak the domain's level.
  result<void> apply(raft::log_index at, const catalog_command& command);
  /// The errors of `apply`, and a new configuration that cannot be read back.
  result<void> check(const catalog_command& command) const;
  /// An assignment of that name does this too.
  void end_restore(const std::string& account, const std::string& name);

  const std::map<raft::node_id, catalog_node>& nodes() const { return nodes_; }
  const catalog_accounts& accounts() const { return accounts_; }
  const std::map<std::uint64_t, stream_tombstone>& tombstones() const { return tombstones_; }
  /// An empty one if it has no streams.
  const catalog_account& account(std::string_view name) const {
    return account_in(accounts_, name);
  }
  assignment_ptr find(std::string_view account, std::string_view stream) const;
  /// The streams of `restore_begin`. No other lookup finds them.
  const catalog_accounts& restores() const { return restores_; }
  assignment_ptr find_restore(std::string_view account, std::string_view stream) const;
  const consumer_lists& consumers() const { return consumers_; }
  /// Each change makes another object.
  const std::shared_ptr<const claim_state>& claims() const { return claims_; }
  node_load load_of(raft::node_id node) const;
  /// Of the account's tombstones, which pile up while a node is down.
  std::uint64_t weight_of_deleted(const std::string& account) const;
  const domain_state& domain() const { return domain_; }
  /// By name or peer id; nullptr if there is none.
  const catalog_node* find_node(std::string_view name) const;
  node_role role_of(raft::node_id node) const;
  /// It is to be no member of the meta group.
  bool is_gone(raft::node_id node) const { return role_of(node) >= node_role::removed; }
  /// It was removed while it was down, and some streams have not got away from it since.
  bool awaits_return(raft::node_id node) const {
    return role_of(node) == node_role::removed && load_of(node).streams > 0;
  }

  /// Of all streams, tombstones and consumers.
  std::uint64_t weight() const;
  catalog_image image() const;
  std::string encode() const { return image().encode(); }
  /// Safe on any bytes.
  static result<meta_catalog> decode(std::string_view bytes);

private:
  result<void> put(stream_assignment stream);
  std::vector<raft::node_id> steady_peers(const stream_assignment& before,
                                          const stream_assignment& next) const;
  void remove(const stream_removal& which);
  /// Also true of a stream that got its keys below their level.
  bool has_cold(const stream_assignment& stream) const;
  void edit_claims(const claim_edit& edit);
  result<void> set_domain(const domain_state& next);
  /// False: no node is left to confirm it.
  bool drop_gone_nodes(stream_tombstone& tombstone) const;
  result<void> begin_restore(const stream_assignment& stream);
  void add_tombstone(stream_tombstone tombstone);
  void erase_tombstone(std::uint64_t id);
  void confirm(const removals_done& done);
  void count(const stream_assignment& stream, const stream_config& config, std::int64_t sign);
  void count_bytes(const stream_assignment& stream, const stream_config& config, std::int64_t sign);

  std::map<raft::node_id, catalog_node> nodes_;
  catalog_accounts accounts_, restores_;
  consumer_lists consumers_;
  std::shared_ptr<const claim_state> claims_ = std::make_shared<const claim_state>();
  std::map<std::uint64_t, stream_tombstone> tombstones_;
  std::map<std::string, std::uint64_t> deleted_; // the number of tombstones, by account
  std::map<raft::node_id, node_load> loads_;
  domain_state domain_;
};

std::string encode_command(const catalog_command& command, level_number level);
std::optional<catalog_command> decode_command(std::string_view bytes);

/// The catalog as of an entry: the content of its file, and of its transfer.
struct catalog_snapshot {
  raft::domain_id domain{};
  raft::log_position at;
  raft::membership members;
  std::string catalog;
  /// In place of `catalog`, so that the thread which writes the file also encodes it.
  std::shared_ptr<const catalog_image> image{};
};

std::string encode_snapshot(const catalog_snapshot& snapshot, level_number level);
std::optional<catalog_snapshot> decode_snapshot(std::string_view bytes);

struct parsed_catalog {
  catalog_snapshot snapshot;
  meta_catalog catalog;
};
using found_catalog = std::optional<parsed_catalog>;
/// Nothing: it is no snapshot of that domain. Errors: those of `meta_catalog::decode`. It reads
/// each configuration, so call it on no reactor.
result<found_catalog> parse_snapshot(std::string_view bytes, raft::domain_id domain);

/// Without `moves`, which follow where they are needed.
void fields(auto& io, stream_assignment& x) {
  io(x.id, x.account, x.name, x.config, x.created, x.peers, x.assigned, x.version);
}
void fields(auto& io, removals_done& x) { io(x.node, x.ids); }
void fields(auto& io, restore_end& x) { io(x.id, x.account, x.name); }

} // namespace troupe::jetstream
