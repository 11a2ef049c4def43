// What becomes of a delivery that its client may not read. Only the connection knows permissions;
// the store tells logins apart by a hash of them, their *rights*. Pure.
//
// A message is *withheld* for a login with other rights. It is dropped only if the owner's own
// `deny`, as it stood when the message came, excludes it from a subscription that is allowed.
#pragma once

#include "actors/mqtt/store/store_state.hpp"

namespace troupe::mqtt {

/// A user with other rights is a guest, and does not become the owner.
void note_login(store_state& state, stored_session& session, const attach_op& login);
/// Of its holder, also after a reload.
void note_rights(store_state& state, stored_session& session, const feed_terms& feed);
/// Ends the flight. A failure: it stays, and the client has to be closed.
reason decline(store_state& state, stored_session& session, flight& one, const denial& why);

} // namespace troupe::mqtt
