// /gatewayz: the connections to and from other clusters. Pure.
#pragma once

#include <string>

#include "actors/observe/gateway_snapshot.hpp"
#include "protocol/monitor/page_options.hpp"

namespace troupe::http {

std::string render_gatewayz(const gatewayz_options& options, const std::string& server_id,
                            const observe::gateway_snapshot& gateways, observe::wall_time now);

} // namespace troupe::http
