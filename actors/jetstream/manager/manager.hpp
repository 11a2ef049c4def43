// The actor that owns the catalog: applies the configuration and the claims to accounts, and runs
// the API's requests and the supervision of streams one after the other.
//
// Runs on a thread of its own, since it waits for the disk and for streams.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <memory>
#include <string>

#include "actors/jetstream/backup/restore_receiver.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/jetstream/meta/local_orders.hpp"
#include "actors/session/node_context.hpp"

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

using manager_handle =
    caf::typed_actor<caf::reacts_to<api_request_ptr>, caf::reacts_to<stream_failed>,
                     // An archive has arrived, or its transfer has failed.
                     caf::reacts_to<restore_job_ptr>, caf::reacts_to<check_restores>,
                     // From the meta actor.
                     caf::reacts_to<local_order_ptr>,
                     // These three are answered once clients on all reactors see the effect.
                     caf::reacts_to<policy_changed>, caf::reacts_to<account_changed>,
                     caf::reacts_to<finish_all>>;

/// Returns when the stored streams are open and the API is subscribed. Throws std::system_error if
/// the system gives no thread.
manager_handle start_manager(manager_parts parts, std::shared_ptr<node_context> node,
                             node_phase phase);

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::restore_job_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::local_order_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::policy_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::account_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_all)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::check_restores)
