// Refuses a configuration that needs a higher protocol level than its cluster has. Pure.
#pragma once

#include <optional>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/release.hpp"

namespace troupe {

std::optional<api_error> check_level(const stream_config& config, level_number level);
std::optional<api_error> check_level(const consumer_config& config, level_number level);

} // namespace troupe
