// Ends what a start waits for, such as a web server that does not answer, when the process is asked
// to end: the actor that receives signals does not run yet.
#pragma once

#include <stop_token>
#include <thread>

namespace troupe {

/// While it lives, SIGINT, SIGTERM and SIGUSR2 (lame duck mode, as the service is stopped) request
/// a stop. They stay pending, so that the node gets them too if it starts all the same. Signals
/// must be blocked (block_signals). Without a descriptor or a thread for it the start waits to its
/// end.
class early_stop {
public:
  explicit early_stop(std::stop_source stops);
  ~early_stop();
  early_stop(const early_stop&) = delete;
  early_stop& operator=(const early_stop&) = delete;

private:
  void watch();

  std::stop_source stops_;
  int signals_ = -1; // readable while one is pending; never read
  int over_ = -1;    // readable when the start is over
  std::thread thread_;
};

} // namespace troupe
