// The address of another server's dashboard, from the member `monitor` of its STATUSZ. Pure.
#pragma once

#include <string>
#include <string_view>

#include "actors/observe/snapshots.hpp"
#include "http/status/link_state.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// Nothing without a monitoring port.
void write_monitor_address(json_writer& w, const observe::node_snapshot& node);
/// Empty if there is none, only its own machine reaches it, or host or path are not plain.
std::string dashboard_address(std::string_view statusz_answer, const link_state& route);

} // namespace troupe::http
