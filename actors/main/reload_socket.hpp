// Both ends of `troupe reload`: a signal cannot carry the result back.
//
// The socket is an abstract Unix socket named after the process, so it needs no file and no option.
// A connection is the request, and the server reads nothing from it. The server serves root and its
// own user, who may signal it anyway; the command checks that the listener is that process.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <string>
#include <thread>

#include "protocol/result.hpp"

namespace troupe {

class reload_listener {
public:
  /// Reloads and waits. Returns the digest of the new configuration.
  using handler = std::function<result<std::string>()>;

  ~reload_listener() { stop(); }
  /// `reload` runs on the listener's own thread.
  result<void> start(handler reload);
  /// Waits for a reload under way.
  void stop();

private:
  void serve(const std::stop_token& stop, const handler& reload) const;

  int fd_ = -1;
  std::jthread thread_;
};

/// The result of the server's handler, or why it could not be asked.
result<std::string> request_reload(pid_t server, std::chrono::milliseconds timeout);

} // namespace troupe
