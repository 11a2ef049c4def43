// The node's part in its JetStream domain: founds or joins it, runs its member of the meta group,
// and routes the API's requests. Streams run without it.
//
// Pinned to reactor 0. A failure of the meta group's member is contained: it is made anew from the
// store, five times a minute.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/cold/cold_actor.hpp"
#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/members/operator_order.hpp"
#include "actors/jetstream/meta/local_orders.hpp"
#include "actors/observe/meta_snapshot.hpp"
#include "actors/raft/raft_port.hpp"
#include "actors/session/link_census.hpp"

namespace troupe::jetstream {

class migration_port;

/// The manager runs.
struct start_meta {
  std::function<void(numbered_order_ptr)> to_manager;
  std::function<void()> disable; // ends JetStream on this node
};
/// The manager has started a stream by itself.
struct stream_unlisted {};
/// The operator ends the wait for other nodes.
struct found_domain {};
struct finish_meta {};
/// A stream asks for a change of its consumers in the catalog.
struct propose_consumer_edit {
  consumer_edit edit;
  consumer_board::on_reply reply;
};

using meta_handle =
    caf::typed_actor<caf::reacts_to<start_meta>, caf::reacts_to<api_request_ptr>,
                     caf::reacts_to<order_result_ptr>, caf::reacts_to<take_turn>,
                     caf::reacts_to<raft::log_result>, caf::reacts_to<propose_consumer_edit>,
                     caf::reacts_to<stream_unlisted>, caf::reacts_to<found_domain>,
                     caf::reacts_to<operator_order>, caf::reacts_to<propose_claim_edit>,
                     caf::reacts_to<finish_meta>>;

/// The actor's latest word for monitoring. Any thread.
class meta_board {
public:
  observe::meta_snapshot read() const {
    const std::lock_guard lock(mutex_);
    return latest_;
  }
  void write(observe::meta_snapshot now) {
    const std::lock_guard lock(mutex_);
    latest_ = std::move(now);
  }

private:
  mutable std::mutex mutex_;
  observe::meta_snapshot latest_;
};

struct meta_setup {
  std::shared_ptr<cluster_tools> tools;
  std::shared_ptr<api_front> front;
  std::shared_ptr<const stream_catalog> local;
  std::shared_ptr<meta_board> board;
  std::shared_ptr<migration_port> migration;
  std::function<link_census_ptr()> census;
  /// Tells the census the members of the meta group.
  std::function<void(const raft::membership&)> set_members;
  /// Name, cluster and tags as they are configured now.
  std::function<raft::node_facts()> configured;
  raft::domain_id domain{};           // of the store
  std::shared_ptr<cold_tools> cold{}; // these two are empty without `cold_storage`
  std::function<void(claim_domain)> to_cold{};
};

meta_handle spawn_meta(reactor& home, meta_setup setup);

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::start_meta)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::order_result_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_unlisted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::found_domain)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::operator_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_meta)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::propose_consumer_edit)
