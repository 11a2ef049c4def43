// Turns the findings of successive surveys into problems with a start and an end.
//
// Pure. Keeps the findings of the latest survey and a bounded number of earlier ones.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "actors/observe/incidents.hpp"
#include "http/status/problem.hpp"

namespace troupe::http {

/// How long an event counts as a problem.
inline constexpr auto event_window = observe::incident_table::episode_gap;

/// A possible problem. Times that the rule leaves at zero are filled in by the history.
struct finding : problem {
  enum class trigger : uint8_t {
    state,   // a problem once it has been found for `patience` with the same `value`
    counter, // a problem for `event_window` after `value` has risen
    absence, // a problem for `event_window` after it is no longer found
  };
  trigger when = trigger::state;
  uint64_t value = 0;
  std::chrono::nanoseconds patience{0};
  /// Tells findings apart that have the same kind, title and account.
  std::string variant;
};

class problem_history {
public:
  static constexpr size_t resolved_max = 50;
  static constexpr size_t absent_max = 4096;
  static constexpr std::chrono::hours resolved_kept{24};

  /// The current problems: by kind, then the most frequent and the oldest first. After an
  /// incomplete survey a missing finding ends no problem.
  std::vector<problem> update(std::vector<finding> findings, bool complete, observe::wall_time now);
  /// The latest first.
  const std::deque<problem>& resolved() const { return resolved_; }

private:
  struct entry {
    finding latest;
    problem shown; // while it is active
    bool found = false, active = false;

    void on_found(finding next, bool is_new, observe::wall_time now);
    bool is_problem(observe::wall_time now) const;
  };

  void resolve(problem ended);

  std::map<std::string, entry> entries_;
  std::deque<problem> resolved_;
};

} // namespace troupe::http
