// The state of a migration from nats-server, as one node knows it.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace troupe::observe {

/// The latest run of `troupe migrate` on this node.
struct migration_run_progress {
  std::uint64_t start = 0; // milliseconds since 1970; 0: there has been none
  bool is_running = false, is_dry_run = false;
  std::uint64_t moved = 0, left = 0; // streams, also those of earlier runs
  std::uint64_t bytes_left = 0;      // by the streams' sizes at the start of the run
  std::uint64_t failures = 0;
  std::string step;
};

struct migration_progress {
  bool is_on = false;
  std::set<std::string> origins; // the ids of the nats-servers with JetStream
  migration_run_progress run;
};

} // namespace troupe::observe
