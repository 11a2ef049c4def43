// Finds out, without a copy or a pause, why the move of a stream would fail.
//
// The command's thread.
#pragma once

#include <string>

#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/move_session.hpp"

namespace troupe::jetstream {

struct dry_run_result {
  std::string figures;
  event_counts counts;
  std::vector<move_remark> remarks;
};

/// An error: the move would fail even with --force.
result<dry_run_result> dry_run_stream(const run_parts& run, const std::string& account,
                                      const std::string& stream);

} // namespace troupe::jetstream
