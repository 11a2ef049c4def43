// Judges a work queue whose consumer has order by subject and dead letters.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "test/sim/jetstream/history.hpp"
#include "test/sim/rare_paths.hpp"

namespace troupe::test {

struct job_history {
  stream_history queue{.name = "jobs"}, dead{.name = "dead"};
  /// When the first one was sent, by the job's sequence.
  std::map<uint64_t, moment> acks{}, terminations{};
};

/// The first violation, at the end of a run: the queue is empty, and `dead` is read.
std::string check_jobs(const job_history& jobs, path_counts& paths);

} // namespace troupe::test
