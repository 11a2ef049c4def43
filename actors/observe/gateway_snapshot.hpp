// The state of a server's gateways: the values behind /gatewayz, and behind the gateways' part of
// the other monitoring pages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/link_traffic.hpp"
#include "actors/observe/snapshots.hpp"

namespace troupe::observe {

/// One account on one gateway connection.
struct gateway_account_snapshot {
  std::string name;
  bool interest_only = true; // false: optimistic mode
  uint64_t no_interest = 0;  // subjects refused in optimistic mode
  uint64_t subscriptions = 0, queue_subscriptions = 0;
  std::vector<sub_snapshot> subs; // only when the query asks for the list
};

/// One gateway connection. Messages leave by outbound connections and arrive by inbound ones.
struct gateway_link_snapshot {
  std::string cluster;            // at the other end
  std::string remote_name;        // of the server there; empty: not known
  connection_snapshot connection; // its `name` is the remote server's id
  unsigned reactor = 0;           // of its actor
  uint64_t mailbox_depth = 0;
  uint64_t dropped_msgs = 0;                      // because the remote server lagged behind
  std::vector<gateway_account_snapshot> accounts; // only when the query asks for interest
};

/// A cluster that this server dials.
struct remote_gateway_snapshot {
  std::string name;
  bool configured = false;                       // false: discovered
  std::vector<std::string> urls;                 // host:port, configured and discovered
  std::optional<gateway_link_snapshot> outbound; // none: not connected now
  uint64_t losses = 0;                           // of the outbound connection
  std::string last_error;
};

struct gateway_snapshot {
  std::string name; // of this cluster; empty: the server has no gateways
  std::string host; // as advertised
  int port = 0;     // as advertised
  int listen_port = 0;
  std::optional<wall_time> cert_not_after;
  std::vector<remote_gateway_snapshot> remotes; // by name
  std::vector<gateway_link_snapshot> inbound;   // by cluster, then by connection id
  std::vector<ended_link> ended{};              // the latest ones
};

} // namespace troupe::observe
