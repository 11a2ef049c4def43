// The evidence from which the problems of a node are decided.
#pragma once

#include <algorithm>
#include <chrono>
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

/// For so long a server that has left by lame duck mode is expected back, and is no problem.
inline constexpr std::chrono::minutes planned_absence{5};

/// The replicas that are catching up. `copied` and `total` count messages or entries of the log,
/// and only those of replicas that have heard from their leader.
struct catch_up_progress {
  uint64_t streams = 0;
  uint64_t copied = 0, total = 0;

  /// Rounds down; 0 without a total.
  unsigned percent() const {
    if (total == 0) return 0;
    return static_cast<unsigned>(100 * static_cast<double>(std::min(copied, total))
                                 / static_cast<double>(total));
  }
};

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
  std::vector<std::string> leavers; // servers that are in lame duck mode, or have left by it
  std::vector<std::string> away;    // those of them that a route or JetStream misses
  std::vector<observe::jetstream_peer> jetstream_peers; // behind routes and gateways
  std::vector<std::string> second_jetstreams;           // behind leaf connections
  observe::migration_progress migration;
  observe::actor_snapshot actors;
  observe::jetstream_snapshot_ptr jetstream; // with busy consumers; nullptr: it is off
  bool is_removed = false;                   // from its JetStream cluster
  uint64_t streams = 0, consumers = 0;
  catch_up_progress catch_up;

  bool has_left(const std::string& server) const { return std::ranges::contains(leavers, server); }
};

} // namespace troupe::http
