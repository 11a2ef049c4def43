// What routes, leaf nodes and gateways of a node have in common.
#pragma once

#include <vector>

#include "actors/links/link_directory.hpp"
#include "actors/session/node_context.hpp"
#include "actors/session/session_messages.hpp"

namespace troupe {

/// Once, before the drivers run. Only the actors of links may keep the result: it has to end on
/// `home`. `gateway_name` is empty without gateways.
links::link_directory_ptr open_links(reactor& home, node_context& node,
                                     const std::vector<hub_handle>& hubs, std::string gateway_name);

} // namespace troupe
