// Which servers hold a stream or a consumer, as infos show it. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/jetstream/api_time.hpp"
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

struct cluster_info {
  std::string name;
  std::string raft_group;
  std::string leader;
  std::optional<api_time> leader_since;
  bool system_account = false;
  std::string traffic_account;
  std::vector<replica_info> replicas; // without the leader
  bool is_in_catalog = false;         // of a cluster, where all infos have the block; not written
};

void write_json(json_writer& w, const cluster_info& info);
void write_json(json_writer& w, const std::vector<replica_info>& replicas);

} // namespace troupe
