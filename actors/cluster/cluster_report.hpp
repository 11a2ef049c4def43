// What a server tells operators of its cluster.
//
// On the reactor of the routes. All routes fit into one answer, for there are at most as many as
// places among the shards; what the other servers want does not, and is told in slices.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "actors/cluster/route_link.hpp"
#include "actors/cluster/topology_core.hpp"
#include "actors/links/link_history.hpp"
#include "actors/observe/cluster_snapshot.hpp"
#include "actors/session/session_messages.hpp"

namespace troupe::cluster {

struct cluster_query {};
using cluster_report_ptr = std::shared_ptr<observe::cluster_snapshot>;

/// Asks which subscriptions the other servers have told of, or how many.
struct interest_slice {
  std::shared_ptr<const std::vector<routing::account_ptr>> accounts;
  bool list = false;
  report_place from{}; // an index into `accounts`; a place in what is wanted there
};
struct interest_report {
  struct of_route {
    uint64_t count = 0;
    std::vector<observe::sub_snapshot> subs;
  };
  std::map<uint64_t, of_route> routes; // by their numbers
  std::optional<report_place> next;
};
using interest_report_ptr = std::shared_ptr<interest_report>;

using link_map = std::map<link_id, std::unique_ptr<route_link>>;

observe::cluster_snapshot report_cluster(const topology_core& topology,
                                         const links::link_history& history, const link_map& links,
                                         nanos now);
interest_report report_interest(const interest_slice& wanted,
                                const links::link_directory& directory, const link_map& routes);
/// The same as a part of the tree of actors: the routes, and where one is missing.
observe::actor_snapshot as_actors(const observe::cluster_snapshot& cluster, observe::wall_time now);

} // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_report_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::interest_slice)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::interest_report_ptr)
