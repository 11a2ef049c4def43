// Connections that stay open for the next request, as in Go's http client: over TLS a handshake
// costs far more than an answer.
//
// Thread: any; a connection serves one request at a time. For requests of one tls block: libcurl
// would give a connection that was checked by one block to a request with another.
#pragma once

#include <curl/curl.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "actors/workers/timed_task.hpp"

namespace troupe {

struct curl_multi_closer {
  void operator()(CURLM* multi) const { curl_multi_cleanup(multi); }
};
/// What a request runs in; its connections are open as long as it lives.
using curl_multi = std::unique_ptr<CURLM, curl_multi_closer>;

class kept_connections {
public:
  explicit kept_connections(std::chrono::milliseconds idle_time = std::chrono::seconds(30),
                            size_t max_idle = 2)
      : idle_time_(idle_time), max_idle_(max_idle) {}

  /// nullptr: none is open.
  curl_multi take();
  /// After a request that went well.
  void keep(curl_multi connection);

private:
  timed_task::pause close_if_idle();

  const std::chrono::milliseconds idle_time_;
  const size_t max_idle_;
  std::mutex mutex_; // of what follows
  std::vector<curl_multi> idle_;
  std::chrono::steady_clock::time_point idle_until_;
  timed_task closer_{"http-idle", [this] { return close_if_idle(); }}; // last: it uses the rest
};

} // namespace troupe
