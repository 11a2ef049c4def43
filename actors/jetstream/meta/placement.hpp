// Chooses the nodes of a new stream, by nats-server's rules and with its errors. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/meta/meta_catalog.hpp"

namespace troupe::jetstream {

/// A node of the domain that was heard since the start, or this one.
struct heard_node {
  raft::node_id id{};
  std::string name, cluster;
  std::vector<std::string> tags;
  bool is_up = false;
  std::int64_t memory_room = -1, disk_room = -1; // its limits; -1: none
};

struct placement_request {
  const stream_config& config;
  std::string_view client_cluster;
  std::string_view unique_tag;
  std::span<const heard_node> heard;
};

/// Sets `peers`, with the one that is to lead first.
std::optional<api_error> place_stream(const meta_catalog& catalog, const placement_request& request,
                                      std::vector<raft::node_id>& peers);
/// Whether the node can reserve so many bytes more.
bool has_room(const meta_catalog& catalog, std::span<const heard_node> heard, raft::node_id node,
              storage_type kind, std::int64_t bytes);
bool fits_placement(std::string_view cluster, std::span<const std::string> tags,
                    const stream_placement& wanted);

} // namespace troupe::jetstream
