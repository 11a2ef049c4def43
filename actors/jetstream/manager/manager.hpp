// The actor that owns the catalog: applies the configuration and the claims to accounts, serves the
// API's requests and the meta actor's orders, and supervises the streams.
//
// Between its start and its end it never waits: disk jobs and streams answer by message. It has a
// thread of its own, since the checks of a large request take long.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <memory>
#include <string>

#include "actors/jetstream/manager/manager_requests.hpp"
#include "actors/jetstream/manager/recovery_orders.hpp"
#include "actors/jetstream/meta/meta_actor.hpp"

namespace troupe::jetstream {

/// The node's policy was replaced: limits and any account may have changed.
struct policy_changed {};
/// An account was fetched, or has new claims.
struct account_changed {
  std::string name;
};
/// All streams write what they have and end; then the storage closes and the manager ends.
struct finish_all {};
/// To itself, while a restore waits for replicas: their servers fail without an order.
struct check_restores {};
/// The store's volume has more free space than before.
struct volume_grew {};

using manager_handle = caf::typed_actor<
    // From the gates and the meta actor.
    caf::reacts_to<api_request_ptr>, caf::reacts_to<numbered_order_ptr>,
    // From `troupe cold recover`.
    caf::reacts_to<begin_recovery>, caf::reacts_to<end_recovery>,
    // Results of other threads.
    caf::reacts_to<disk_job_ptr>, caf::reacts_to<order_result_ptr>, caf::reacts_to<restore_job_ptr>,
    caf::reacts_to<gates_updated>, caf::reacts_to<stream_failed>, caf::reacts_to<volume_grew>,
    // To itself.
    caf::reacts_to<account_turn>, caf::reacts_to<check_restores>,
    // These three are answered once clients on all reactors see the effect.
    caf::replies_to<policy_changed>::with<order_done>,
    caf::replies_to<account_changed>::with<order_done>,
    caf::replies_to<finish_all>::with<order_done>>;

/// In the starting phase it returns when the stored streams are open and the API is subscribed;
/// later, `policy_changed` does that. Throws std::system_error if the system gives no thread.
manager_handle start_manager(manager_parts parts, std::shared_ptr<node_context> node,
                             node_phase phase);

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::restore_job_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::numbered_order_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::begin_recovery)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::end_recovery)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::disk_job_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::gates_updated)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::account_turn)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::policy_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::account_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_all)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::check_restores)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::volume_grew)
