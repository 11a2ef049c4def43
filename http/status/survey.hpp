// The evidence from which the problems of a node are decided.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/observe/incidents.hpp"
#include "http/monitor_source.hpp"
#include "http/status/link_state.hpp"

namespace troupe::http {

struct survey {
  observe::wall_time at{};
  /// Why a part of the node did not answer; its values below are then empty.
  std::string failure;
  process_facts process;
  bool last_reload_failed = false;
  std::vector<observe::connection_snapshot> lagging;
  std::string cluster_name;
  std::vector<link_state> links;
  std::vector<observe::jetstream_peer> jetstream_peers; // those with a route
  observe::actor_snapshot actors;
  observe::jetstream_snapshot_ptr jetstream; // with consumers; nullptr: it is off
  uint64_t streams = 0, consumers = 0;
};

} // namespace troupe::http
