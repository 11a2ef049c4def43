// The options of `troupe redrive`, and the server as its core sees it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/redrive_requests.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct redrive_wishes {
  std::string account, stream;
  std::string subject;     // a filter for the letters; empty: all
  std::uint64_t count = 0; // 0: all
  bool is_dry_run = false;
  std::string origin; // only the letters of this stream, whatever its consumers are; empty: all
  bool takes_claimed = false; // also those whose sender may not publish to their origin
  stream_seq first{}, last{}; // of the letters; 0: no bound
  /// Why the caller may send no job to this valid subject; empty if it may. Not set: an operator.
  std::function<std::string(std::string_view subject)> objection_to{};
};

struct redrive_stream {
  stream_config config;
  stream_seq last{};
};

/// Each call is one attempt, which waits at most for `timeout`. After the error `io_failed` it may
/// have taken effect, and another attempt may succeed.
class redrive_port {
public:
  using span = std::chrono::nanoseconds;

  virtual result<redrive_response> ask(const std::string& stream, const redrive_request& request,
                                       span timeout) = 0;
  virtual result<redrive_stream> stream(const std::string& name, span timeout) = 0;
  virtual result<consumer_config> consumer(const std::string& stream, const std::string& name,
                                           span timeout) = 0;
  /// Whether any stream takes the subject.
  virtual result<bool> is_taken(const std::string& subject, span timeout) = 0;

  virtual span now() const = 0;
  virtual void pause(span time) = 0;

protected:
  ~redrive_port() = default;
};

/// Repeats `attempt(timeout)` through a failover. The timeout doubles, so that a lost answer costs
/// little and a slow disk still gets its time.
template <class F>
auto repeat_within(redrive_port::span limit, redrive_port& port, F attempt) {
  using span = redrive_port::span;
  constexpr span first_timeout = std::chrono::seconds(2), rest = std::chrono::milliseconds(100);
  const span end = port.now() + limit;
  for (span timeout = first_timeout;; port.pause(rest)) {
    const span began = port.now();
    auto outcome = attempt(std::min(timeout, end - began));
    if (outcome || outcome.error().code != errc::io_failed || port.now() + rest >= end)
      return outcome;
    if (port.now() - began >= timeout) timeout *= 2;
  }
}

} // namespace troupe::jetstream
