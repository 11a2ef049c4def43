// The routes' part of the census. Pure.
#pragma once

#include "actors/cluster/topology_core.hpp"
#include "actors/session/link_census.hpp"

namespace troupe::cluster {

link_tally tally_routes(const topology_core& topology);

} // namespace troupe::cluster
