// The routes as the monitoring pages show them. Pure.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <memory>
#include <vector>

#include "actors/cluster/topology_core.hpp"
#include "actors/links/link_history.hpp"
#include "actors/links/link_set.hpp"
#include "actors/observe/cluster_snapshot.hpp"

namespace troupe::cluster {

struct cluster_query {};
/// Without the subscriptions of the other servers: the directories have those.
struct cluster_report {
  observe::cluster_snapshot cluster;
  std::vector<links::link_number> numbers; // of its routes
};
using cluster_report_ptr = std::shared_ptr<cluster_report>;

cluster_report report_cluster(const topology_core& topology, const links::link_history& history,
                              const links::open_links& links);
/// `rows` are those of `cluster_report::numbers`.
void add_interest(observe::cluster_snapshot& to, std::vector<links::interest_row> rows);
/// The same as a part of the tree of actors: the routes, and where one is missing.
observe::actor_snapshot as_actors(const observe::cluster_snapshot& cluster, observe::wall_time now);

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_report_ptr)
