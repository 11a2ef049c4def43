// The trace lines of what a route, a leaf connection or a gateway reads and writes.
//
// Pure. Lines stand as they were sent, but for secrets: the login of CONNECT, and JWTs, seeds and
// hashes in payloads, which the system account and auth callout carry between servers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/links/socket_settings.hpp"

namespace troupe::links {

/// `operations`: whole ones. `direction`: `trace_in` or `trace_out`.
std::vector<std::string> traced_lines(std::string_view direction, std::string_view operations,
                                      const trace_settings& settings);

} // namespace troupe::links
