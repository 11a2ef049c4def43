// Knows the running jobs and the counters of each lane of the process, and injects faults.
//
// Thread: any. No lock is held while a job works, so a report never waits for one.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/lane_snapshot.hpp"
#include "actors/workers/lane_table.hpp"
#include "protocol/result.hpp"

namespace troupe {

using observe::job_owner;

/// Shows this thread's job on the board while it lives, also within another job. Owners have to
/// outlive their use here.
class running_job {
public:
  explicit running_job(lane_id lane, const job_owner* owner = nullptr);
  ~running_job();
  running_job(const running_job&) = delete;
  running_job& operator=(const running_job&) = delete;

  /// Names the owner of the next step, in a job that serves several.
  void switch_to(const job_owner* owner);
  /// Hangs or throws if `troupe fail` has ordered that. `stopping` ends a hang.
  void obey_fault(const std::atomic<bool>& stopping = false) const;
  /// Reports the exception that is being handled as this job's, and returns it as an error.
  error note_exception() const;
  /// Runs a step whose exception has no owner to go to.
  void contain(const auto& step) const {
    try {
      step();
    } catch (...) {
      note_exception();
    }
  }

private:
  friend struct lane_board;

  const lane_id lane_;
  const std::chrono::nanoseconds began_;
  mutable std::atomic<std::chrono::nanoseconds> progress_; // written through `thread_progress`
  std::atomic<std::chrono::nanoseconds>* const outer_progress_;
  const job_owner* owner_;         // these two under the lane's lock
  mutable bool is_logged_ = false; // as stuck
};

enum class lane_fault : uint8_t { none, hang, throw_once };

struct lane_board {
  using nanos = std::chrono::nanoseconds;

  static void add_waiting(lane_id lane, int64_t jobs);
  /// Counts a refused job, and logs it at a bounded rate.
  static void note_refusal(lane_id lane, const job_owner& owner, const error& why);
  /// Logs and counts the exception that is being handled, and returns it as an error.
  static error note_exception(lane_id lane, const job_owner* owner = nullptr);

  /// Returns all lanes, in the order of the table.
  static std::vector<observe::lane_snapshot> report(nanos now);
  /// Logs each job that has become stuck. Returns the earliest time at which another one can.
  static nanos log_stuck_jobs(nanos now);

  /// Sets the fault that the lane's next jobs meet. The error lists the lanes.
  static result<void> inject(std::string_view lane, lane_fault fault);
  static void clear_faults();
};

} // namespace troupe
