// Turns events into the lines of the audit log, and bounds them. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/observe/audit.hpp"

namespace troupe::observe {

/// The JSON members of an event's line, each behind a comma. Long texts are cut.
std::string audit_members(const audit_event& event);

/// Within a window only the first of equal refusals gets a line. A flood of different ones is
/// counted by sender, and a flood of senders as one.
class refusal_counts {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds window{10};
  static constexpr size_t most_lines = 1024, most_senders = 256; // in a window

  /// True: it is counted, and gets no line of its own.
  bool absorbs(audit_event refused, time_point now);
  /// Nothing: no window is open.
  std::optional<time_point> deadline() const { return deadline_; }
  /// Ends the window. Returns the members of a line for each count.
  std::vector<std::string> take();

private:
  std::map<std::string, uint64_t> counts_; // by members
  std::optional<time_point> deadline_;
};

} // namespace troupe::observe
