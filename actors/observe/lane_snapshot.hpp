// The state of one lane of blocking work (actors/workers), for monitoring.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::observe {

/// Names the owner of a job. Owners with different `account` or `name` take turns at a lane.
struct job_owner {
  std::string account{}, stream{};
  std::string name{}; // if it is no stream: an address, an issuer or a user
};

struct lane_snapshot {
  std::string_view name;
  uint64_t waiting = 0, running = 0, stuck = 0;
  uint64_t started = 0, failed = 0, refused = 0; // since the start of the process
  std::string last_error;
  /// The age and the owner of the oldest running job; of the oldest stuck one, if there is any.
  std::chrono::nanoseconds oldest_age{};
  job_owner oldest_owner;
  std::string oldest_job; // its description for the operator
};

} // namespace troupe::observe
