// Which servers hold a stream or a consumer, as infos show it. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

struct replica_info {
  std::string name;
  bool current = false; // seen lately and caught up
  bool offline = false;
  std::chrono::nanoseconds active{0}; // since it was seen
  uint64_t lag = 0;                   // operations
  std::string peer;                   // its id
  bool pending = false;
};

struct desired_replica {
  std::string name;
  bool offline = false;
  std::string peer;
  bool operator==(const desired_replica&) const = default;
};

/// The configuration that a cancellation returns to.
struct desired_origin {
  int64_t replicas = 0;
  std::optional<stream_placement> placement;
  bool operator==(const desired_origin&) const = default;
};

struct desired_status {
  std::string description, type;
  bool operator==(const desired_status&) const = default;
};

/// The goal of a scaling or a move that is under way.
struct desired_info {
  api_time created;
  std::string name; // of the cluster
  std::vector<desired_replica> replicas;
  std::optional<desired_origin> origin;
  std::optional<desired_status> status;
  bool operator==(const desired_info&) const = default;
};

struct cluster_info {
  std::string name;
  std::string raft_group;
  std::string leader;
  std::optional<api_time> leader_since;
  bool system_account = false;
  std::string traffic_account;
  std::vector<replica_info> replicas; // without the leader
  std::optional<desired_info> desired{};
  bool is_in_catalog = false; // of a cluster, where all infos have the block; not written
};

void write_json(json_writer& w, const cluster_info& info);
void write_json(json_writer& w, const std::vector<replica_info>& replicas);

} // namespace troupe
