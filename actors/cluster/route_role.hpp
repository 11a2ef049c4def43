// What routing has to know of a route that was admitted: its server, and the accounts on it.
#pragma once

#include "actors/cluster/topology_core.hpp"
#include "actors/links/server_link.hpp"

namespace troupe::cluster {

/// `dedicated`: the accounts that have routes of their own to servers with pools.
links::link_role role_of(link_id id, const route_slot& slot, const topology_core& topology,
                         std::vector<std::string> dedicated);

} // namespace troupe::cluster
