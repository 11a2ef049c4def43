// Chooses the nodes of a stream, by nats-server's rules and with its errors. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/meta/meta_catalog.hpp"
#include "protocol/jetstream/placement_rules.hpp"

namespace troupe::jetstream {

/// A node of the domain that was heard since the start, or this one.
struct heard_node {
  raft::node_id id{};
  std::string name, cluster;
  std::vector<std::string> tags;
  bool is_up = false;
  std::int64_t memory_room = -1, disk_room = -1; // its limits; -1: none
  level_number level = floor_level;              // the highest of the protocol that it speaks
  bool is_observer = false;                      // beyond a leaf connection: it does not vote
  std::string release{};
  level_number domain_level = first_level; // at which it writes
  bool is_memory_full = false, is_disk_full = false;
};

/// The domain as this node sees it now.
struct domain_view {
  std::vector<heard_node> nodes;
  std::vector<raft::node_id> joining; // up, and without a domain so far
  std::string unique_tag;
  std::chrono::nanoseconds now{}; // steady
  std::int64_t wall = 0;
  std::int64_t max_ha_assets = 0; // of each node; 0: any number
  /// The bytes of the stream with that id, as last reported.
  std::function<std::uint64_t(std::uint64_t)> size_of = [](std::uint64_t) { return 0U; };
  level_number level = floor_level; // of this node's store
  std::size_t request_size_factor = 1;
  /// Returns what an account lacks on this node to use cold storage. May be empty.
  std::function<std::string_view(const std::string& account)> cold_obstacle{};

  bool is_up(raft::node_id node) const {
    const auto at = std::ranges::find(nodes, node, &heard_node::id);
    return at != nodes.end() && at->is_up;
  }
};

struct placement_request {
  const stream_config& config;
  std::string_view client_cluster;
  std::string_view unique_tag;
  std::span<const heard_node> heard;
  std::int64_t max_ha_assets = 0;
  std::vector<raft::node_id> kept{};    // come before all others, in this order
  std::vector<raft::node_id> holders{}; // need no room
  std::vector<raft::node_id> barred{};
  bool is_move = true; // false: it stays in `client_cluster`, and `kept` need not fit the tags
  bool adds_only_up = false;              // false: a majority has to be up
  std::vector<raft::node_id> too_small{}; // for the messages that the stream has
};

/// Sets `peers`, with the one that is to lead first.
std::optional<api_error> place_stream(const meta_catalog& catalog, const placement_request& request,
                                      std::vector<raft::node_id>& peers);
/// Whether the node can reserve so many bytes more.
bool has_room(const meta_catalog& catalog, std::span<const heard_node> heard, raft::node_id node,
              storage_type kind, std::int64_t bytes);

} // namespace troupe::jetstream
