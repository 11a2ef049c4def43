// What SUBSCRIBE and UNSUBSCRIBE do to a stored session. Pure.
#pragma once

#include "actors/mqtt/store/store_state.hpp"

namespace troupe::mqtt {

inline constexpr size_t most_session_filters = 250'000;

/// `op.filter` is sound.
reason change_filter(store_state& state, stored_session& session, const filter_op& op);

} // namespace troupe::mqtt
