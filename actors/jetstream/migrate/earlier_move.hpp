// A stream that an earlier run has moved: reports that run's difference, or makes up for the
// comparison that it did not reach.
//
// The command's thread.
#pragma once

#include <string>

#include "actors/jetstream/migrate/comparison_core.hpp"
#include "actors/jetstream/migrate/move_session.hpp"

namespace troupe::jetstream {

/// Troupe's side of a comparison.
result<served_stream> read_served_stream(move_session& session, const std::string& name);

/// The findings go to the journal.
void check_earlier_move(const run_parts& run, const std::string& account, const std::string& name);

} // namespace troupe::jetstream
