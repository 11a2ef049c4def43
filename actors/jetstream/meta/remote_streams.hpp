// Completes reports with the streams and replicas that this node cannot ask.
#pragma once

#include <string>

#include "actors/jetstream/meta/meta_catalog.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/raft/raft_port.hpp"

namespace troupe::jetstream {

/// Sets `replication`. From the depth `streams` on, the bytes of each account become those that
/// count against its limits in the whole cluster. Any thread.
void add_cluster(observe::jetstream_snapshot& all, const observe::jetstream_query& query,
                 const cluster_tools& tools);
/// Adds the replicas on nodes that are down, by their streams' last figures. On the port's reactor.
void add_offline_usage(jetstream_account_info& info, const catalog_account& account,
                       const cluster_tools& tools, const raft::raft_port& port);
/// For a list: the JSON of a stream whose nodes are all down, with an empty state.
std::string offline_stream_info(const meta_catalog& catalog, const stream_assignment& stream,
                                const cluster_tools& tools);

} // namespace troupe::jetstream
