// Routes, leaf nodes and gateways in one shape. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/gateway_snapshot.hpp"
#include "actors/observe/leaf_snapshot.hpp"
#include "http/status/rising_sums.hpp"

namespace troupe::http {

/// All connections of one kind to one peer. Kind, peer and account identify it.
struct link_state {
  std::string_view kind; // "route", "leafnode" or "gateway"
  std::string peer;      // a server's name or address; of a gateway the cluster
  std::string account;   // of a leaf node
  std::string server_id, address, last_error;
  uint64_t connections = 0;    // 0: down. Of a gateway only the outbound one counts.
  observe::wall_time start{};  // of the newest connection
  observe::nanoseconds rtt{0}; // the longest
  uint64_t losses = 0, pending_bytes = 0;
  uint64_t in_msgs = 0, out_msgs = 0, in_bytes = 0, out_bytes = 0, dropped_msgs = 0;
  std::string ip{};            // of a connection
  uint64_t planned_losses = 0; // those of `losses` that lame duck mode explains
};

/// Returns the links, those that are down first. `traffic` carries the counts of ended connections
/// from call to call; the caller ends its rounds.
std::vector<link_state> link_states(const observe::cluster_snapshot& cluster,
                                    const observe::leaf_snapshot& leafs,
                                    const observe::gateway_snapshot& gateways,
                                    rising_sums& traffic);

} // namespace troupe::http
