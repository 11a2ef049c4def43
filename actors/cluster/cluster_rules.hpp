// The cluster block as the supervisor and its routes use it. Immutable; a reload sends another.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <cstdint>
#include <memory>

#include "actors/cluster/route_core.hpp"
#include "actors/cluster/route_permissions.hpp"
#include "actors/cluster/topology.hpp"
#include "actors/reactor/tls_context.hpp"

namespace troupe::cluster {

struct cluster_rules {
  topology_settings topology;
  route_settings route;
  // Every so many failed dials is an error in the log, the others are debug lines: until a server
  // was reached, and afterwards.
  int64_t dial_reports = 3600, redial_reports = 1;
  tls_context_ptr tls; // nullptr: routes are in clear
  route_permissions_ptr permissions;
  bool migrates = false; // `jetstream.migrate`
  bool has_gateways = false;
};
using cluster_rules_ptr = std::shared_ptr<const cluster_rules>;

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_rules_ptr)
