// Leaf connections as monitoring pages and events show them. On the links' reactor.
#pragma once

#include "actors/leaf/leaf_link.hpp"
#include "actors/observe/leaf_snapshot.hpp"

namespace troupe::leaf {

/// Without the list of subscriptions, and without the history of its remote.
observe::leaf_link_snapshot snapshot_of(const leaf_link& link);
/// For the events of the system account.
observe::connection_snapshot as_connection(const leaf_link& link);
/// The rows of /actorz.
observe::actor_snapshot as_actors(const observe::leaf_snapshot& leafs);

} // namespace troupe::leaf
