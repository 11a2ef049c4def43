// /healthz: 200 when the node serves clients. Pure.
#pragma once

#include "http/monitor_source.hpp"

#include <optional>
#include <string>

namespace troupe::http {

/// The answer to arguments that contradict each other; nothing when they are fine.
std::optional<observe::health_snapshot> check_healthz(const health_request& request);

/// Compact JSON. Over HTTP the status code travels as the status of the answer.
std::string render_healthz(const observe::health_snapshot& health, bool with_code = false);

/// For `operators-valid`: the server is unavailable when it has operators and none is valid.
void add_operator_health(observe::health_snapshot& health, const health_request& request,
                         const std::vector<operator_claims>& operators, observe::wall_time now);

/// For `leaf-remotes-connected`: a remote without a connection makes the server unavailable.
void add_leaf_health(observe::health_snapshot& health, const health_request& request,
                     const result<observe::node_snapshot>& node, const result<observe::leaf_snapshot>& leafs);

} // namespace troupe::http
