// The links of a JetStream search with several regions.
#pragma once

#include <string>

#include "test/sim/jetstream/jetstream_shape.hpp"

namespace troupe::test {

/// Of its cluster. All names have the same length.
inline std::string region_name(size_t region) { return "region" + std::to_string(region); }
/// The node's blocks for routes, and for gateways or leaf connections.
std::string region_blocks(size_t node, const jetstream_shape& shape);

} // namespace troupe::test
