// Compares the files of the replicas with the cold store.
#pragma once

#include <string>

#include "test/sim/jetstream/jetstream_shape.hpp"
#include "test/sim/jetstream/simulated_cold_store.hpp"

namespace troupe::test {

/// Returns an object that no row of a node's `cold.log` names, or nothing. It changes no file.
std::string find_unused_object(cluster_simulation& world, const simulated_cold_store& cold);
/// Returns a violation unless each row of each replica has its object, whole and with the row's
/// sums, and each object has a row or an order on each replica. All nodes are down.
std::string check_objects(cluster_simulation& world, const simulated_cold_store& cold);

} // namespace troupe::test
