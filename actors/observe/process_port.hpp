// The wall clock and the log of a process that the simulation runs; see reactor/machine_port.hpp.
//
// A server never sets one. It pays one untaken branch for each reading and each line.
#pragma once

#include <chrono>
#include <string_view>

#include "config/log_options.hpp"

namespace troupe::observe {

class process_port {
public:
  /// Of this thread; nullptr: the kernel's clock, and the log's own thread.
  static inline constinit thread_local process_port* current = nullptr;

  /// Since 1970.
  virtual std::chrono::nanoseconds wall_clock() = 0;
  virtual void log(config::log_level level, std::string_view text) = 0;

protected:
  ~process_port() = default;
};

} // namespace troupe::observe
