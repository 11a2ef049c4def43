// /routez: the routes to other servers. Pure.
#pragma once

#include <string>

#include "actors/observe/cluster_snapshot.hpp"
#include "http/monitor_source.hpp"

namespace troupe::http {

/// What the source is to be asked for.
routed_interest wanted_interest(const routez_options& options);

std::string render_routez(const routez_options& options, const observe::node_snapshot& node,
                          const observe::cluster_snapshot& cluster, observe::wall_time now);

} // namespace troupe::http
