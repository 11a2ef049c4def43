// The dead letters and redrives of a stream since its leader has loaded it, for its `move_report`.
//
// Nothing here is stored: a new leader reports that anything may have happened before it.
#pragma once

#include <cstdint>
#include <string>

#include "protocol/jetstream/move_report.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

struct move_tracker {
  std::string epoch{};        // drawn for the first report
  name_cover used_subjects{}; // their consumer or their mapping may be gone
  std::uint64_t confirmed_letters = 0, redrive_removals = 0;
  stream_seq last_redriven{};
  /// Steady. No letter leaves before it, so that a backup of a cycle of streams can end.
  std::int64_t held_until = INT64_MIN;
};

} // namespace troupe::jetstream
