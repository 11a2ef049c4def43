// Looks into the nodes, as monitoring and an operator can: at their health, and at whether the
// replicas of each stream agree. Each function returns a violation, or nothing.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "test/sim/cluster_simulation.hpp"
#include "test/sim/jetstream/jetstream_shape.hpp"

namespace troupe::test {

/// A node is down, or knows no meta leader.
std::string check_meta_leader(const cluster_simulation& world, const jetstream_shape& shape);
/// Also: a node does not vote, or has a replica that is offline, behind or in doubt.
std::string check_health(const cluster_simulation& world, const jetstream_shape& shape);
bool has_replica_in_doubt(const simulated_server& server);
/// The names of those that the node has.
std::set<std::string> streams_on(const simulated_server& server);

/// Each stream has as many replicas as it should, with equal states. All nodes are up. Lets the
/// simulation run until they have answered.
std::string compare_reports(cluster_simulation& world, const jetstream_shape& shape);
/// The same for each stored message and consumer. All nodes are down.
std::string compare_files(cluster_simulation& world, const jetstream_shape& shape);
/// Returns the longest time from the commit of an entry until the files of all replicas have it.
nanos lag_of_files(const cluster_simulation& world);

} // namespace troupe::test
