// Leaf connections as monitoring pages and events show them. On the supervisor's reactor.
#pragma once

#include "actors/leaf/leaf_member.hpp"
#include "actors/observe/leaf_snapshot.hpp"

namespace troupe::leaf {

/// Without the list of subscriptions, and without the history of its remote.
observe::leaf_link_snapshot snapshot_of(const leaf_member& link, const links::link_status& status);
/// A row of /connz, without the list of subscriptions.
observe::connection_snapshot as_connection(const leaf_member& link,
                                           const links::link_status& status);
/// For the events of the system account. With the traffic once the connection has ended.
observe::connection_snapshot as_connection(const leaf_member& link);
observe::connection_snapshot as_closed_connection(const leaf_member& link, closed_reason why);
/// The rows of /actorz.
observe::actor_snapshot as_actors(const observe::leaf_snapshot& leafs);

} // namespace troupe::leaf
