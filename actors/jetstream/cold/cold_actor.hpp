// Carries the steps of the node's `claim_core` to the cold store and to the catalog or
// `claim_file`, and tells the streams the result through `cold_claims`.
//
// Pinned to reactor 0. After a failure it begins anew with another core, and writes nothing until
// it has found the claim again.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <cstdint>
#include <functional>
#include <memory>

#include "actors/jetstream/cold/claim_file.hpp"

namespace troupe {
class reactor;
}

namespace troupe::jetstream {

struct cold_tools;
struct claim_listing;
using claim_reply = std::function<void(result<void>)>;

/// Asks to commit an edit. The cold actor takes it to its file or to the meta actor, and that to
/// the meta leader, which refuses to keep a prefix if a stream has that id.
struct propose_claim_edit {
  claim_edit edit;
  claim_reply reply;
};
/// `troupe cold claim`; see claim_core::take_over().
struct take_over_claims {
  bool has_objects = false;
  claim_reply reply;
};
/// The first message. The node may start its meta actor before it.
struct start_cold {
  std::shared_ptr<cold_tools> tools;
  std::shared_ptr<claim_file> file;
  std::function<void(propose_claim_edit)> to_meta; // empty: the node cannot join a cluster
};
/// To itself: the end of a step, of the file's handover to the catalog, or of a pause.
struct claim_step_done {
  std::uint64_t run = 0;
  result<void> how{};
  std::shared_ptr<const claim_listing> listing{};
};
struct claim_file_sent {};
struct claim_alarm {};
struct finish_cold {};

using cold_handle =
    caf::typed_actor<caf::reacts_to<start_cold>, caf::reacts_to<claim_domain>,
                     caf::reacts_to<take_over_claims>, caf::reacts_to<propose_claim_edit>,
                     caf::reacts_to<claim_step_done>, caf::reacts_to<claim_file_sent>,
                     caf::reacts_to<claim_alarm>, caf::reacts_to<finish_cold>>;

cold_handle spawn_cold(reactor& home);

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::claim_domain)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::propose_claim_edit)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::take_over_claims)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::start_cold)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::claim_step_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::claim_file_sent)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::claim_alarm)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_cold)
