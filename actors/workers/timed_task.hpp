// Blocking work that recurs. The `workers` actor has the timer, and a lane does the work.
//
// Thread: any. A task that is scheduled before that actor starts waits for it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>

#include "actors/workers/work_lane.hpp"

namespace troupe {

class timed_task {
public:
  using nanos = std::chrono::nanoseconds;
  /// The time until the next run; nothing: the task waits for `run_within`.
  using pause = std::optional<nanos>;
  /// A run that has thrown or was refused is repeated after this time.
  static constexpr std::chrono::seconds retry_after{5};

  timed_task(lane_id lane, std::function<pause()> work);
  ~timed_task() { stop(); }

  /// Has a run begin after `span` at the latest, or else as soon as the current one has ended.
  void run_within(nanos span);
  /// Waits for the current run. No other one follows.
  void stop();

  /// Starts the process's tasks that are due, and returns when the next one is.
  static nanos start_due(nanos now);
  /// Sets the function that asks for a `start_due` before that time.
  static void wake_by(std::function<void()> call);

private:
  void start(nanos now);
  void reschedule(pause next, bool has_run);

  const std::function<pause()> work_;
  nanos due_ = nanos::max(); // these two under the lock of all tasks
  bool is_running_ = false;
  work_lane lane_;
};

} // namespace troupe
