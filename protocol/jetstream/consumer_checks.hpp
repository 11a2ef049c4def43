// The rules for the fields of a consumer's configuration that has its defaults. Private to this
// folder; pure.
#pragma once

#include <chrono>
#include <optional>

#include "protocol/jetstream/consumer_rules.hpp"

namespace troupe {

/// The default and the shortest heartbeat under the ack policy `flow_control`.
inline constexpr std::chrono::nanoseconds flow_control_heartbeat = std::chrono::seconds{1};

std::optional<api_error> check_consumer_fields(const consumer_config& config,
                                               const stream_config& stream,
                                               const consumer_rules_context& context);

} // namespace troupe
