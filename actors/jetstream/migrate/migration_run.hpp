// One run of `troupe migrate`: checks both clusters, plans, and moves group after group.
//
// The command's thread.
#pragma once

#include "actors/jetstream/migrate/move_session.hpp"

namespace troupe::jetstream {

/// The journal gets all outcomes.
void run_migration(const run_parts& run);

} // namespace troupe::jetstream
