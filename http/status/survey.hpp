// The evidence from which the problems of a node are decided.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/observe/incidents.hpp"
#include "http/monitor_source.hpp"
#include "http/status/link_state.hpp"

namespace troupe::http {

/// Of those that one slow reader holds; further ones are counted.
inline constexpr size_t most_named_publishers = 5;

struct survey {
  observe::wall_time at{};
  /// Why a part of the node did not answer; its values below are then empty.
  std::string failure;
  process_facts process;
  bool last_reload_failed = false;
  std::vector<observe::connection_snapshot> lagging;
  /// The names of some clients that those hold, by cid.
  std::map<uint64_t, std::string> held_names;
  std::string cluster_name;
  std::vector<link_state> links;
  std::vector<observe::jetstream_peer> jetstream_peers; // behind routes and gateways
  std::vector<std::string> second_jetstreams;           // behind leaf connections
  observe::migration_progress migration;
  observe::actor_snapshot actors;
  observe::jetstream_snapshot_ptr jetstream; // with busy consumers; nullptr: it is off
  bool is_removed = false;                   // from its JetStream cluster
  uint64_t streams = 0, consumers = 0;
};

} // namespace troupe::http
