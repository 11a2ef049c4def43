// Moves the streams of one group from nats-server, within one pause.
//
// The command's thread.
#pragma once

#include <string>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/migrate/move_session.hpp"

namespace troupe::jetstream {

/// `streams`: origins first. Writes the outcome of each into the journal.
void move_streams(const run_parts& run, const std::string& account,
                  const std::vector<std::string>& streams);

} // namespace troupe::jetstream
