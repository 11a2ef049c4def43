// /leafz: the leaf connections. Pure.
#pragma once

#include <string>

#include "actors/observe/leaf_snapshot.hpp"
#include "protocol/monitor/page_options.hpp"

namespace troupe::http {

std::string render_leafz(const leafz_options& options, const observe::node_snapshot& node,
                         const observe::leaf_snapshot& leafs, observe::wall_time now);

} // namespace troupe::http
