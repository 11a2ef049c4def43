// The routes of one cluster, now that nobody disturbs it: a full mesh, and nothing beside it.
#pragma once

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

/// All servers are up and of one cluster. Violations go to `world.fail`. Takes virtual time.
void check_routes(cluster_simulation& world);

} // namespace troupe::test
