// Builds the parts of a node's JetStream from its options, for `jetstream_service`.
#pragma once

#include <memory>

#include "actors/jetstream/manager/manager.hpp"
#include "actors/node/jetstream_setup.hpp"
#include "actors/raft/raft_network.hpp"

namespace troupe {

/// These two run at the start and after each reload.
void apply_feature_flags(jetstream::subject_formats& formats,
                         const config::server_options& options);
void apply_catchup_limit(raft::memory_budget& budget, const config::server_options& options);

/// Returns the node's name, cluster, tags and limits as they are configured now.
raft::node_facts configured_facts(const node_context& node);
/// Returns the part of the setup that needs no open store.
raft::network_setup make_network_setup(const jetstream_service::environment& env,
                                       const storage::store_identity& identity);
/// Also starts the node's `raft_network`, if the node can join a cluster.
jetstream::manager_parts make_manager_parts(const jetstream_service::environment& env,
                                            std::shared_ptr<jetstream::node_storage> storage);

} // namespace troupe
