// /ipqueuesz: the internal queues. Pure.
#pragma once

#include "actors/observe/snapshots.hpp"
#include "protocol/monitor/page_options.hpp"

#include <string>

namespace troupe::http {

std::string render_ipqueuesz(const ipqueuesz_options& options, const observe::node_snapshot& node);

} // namespace troupe::http
