// Makes a client wait that has passed the rate limit of its user or its account: the protocol stops
// behind that message, and the socket is not read.
//
// Thread: the connection's reactor. Only a connection with a limit has one.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "actors/session/rate_limit_core.hpp"

namespace troupe {

class hub_client;

class rate_pacing {
public:
  using nanos = std::chrono::nanoseconds;

  /// After a login or a reload. `kept` stays if its limits do.
  static void choose(hub_client& client, std::unique_ptr<rate_pacing>& kept);

  explicit rate_pacing(hub_client& client) : client_(client) {}

  void on_published(std::size_t bytes);
  bool waits() const { return until_ != nanos::max(); }
  nanos deadline() const { return until_; }
  /// Whether it has waited since the last call.
  bool take_excuse() { return std::exchange(has_waited_, waits()); }
  void resume();
  /// The client is gone and cannot wait: the rest of its input may take one more second's amount.
  void allow_last_words();
  /// The connection ends.
  void report_unread_input() const;

private:
  void report(const rate_bucket& cause, nanos now);

  hub_client& client_;
  std::shared_ptr<rate_bucket> of_user_, of_account_; // may be null
  nanos until_ = nanos::max(), reports_at_ = nanos::min();
  nanos credit_{0};          // a debt that it need not wait for
  std::uint64_t pauses_ = 0; // since the last report
  bool has_waited_ = false;
};

} // namespace troupe
