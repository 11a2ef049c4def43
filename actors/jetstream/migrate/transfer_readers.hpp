// Finds the readers that a transfer would have at nats-server, which knows no private subjects.
//
// One thread, which waits.
#pragma once

#include <string>

#include "actors/jetstream/api/node_bus.hpp"
#include "actors/session/link_census.hpp"

namespace troupe::jetstream {

/// Names the first subscriptions, leaf nodes and gateways that could get a message of that account
/// to `migration_inbox_prefix`. Streams and imports have subscriptions too. Empty: there is none.
result<std::string> transfer_readers(node_bus& bus, const link_census& census,
                                     const std::string& account);

} // namespace troupe::jetstream
