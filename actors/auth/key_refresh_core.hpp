// Decides when an issuer's keys are fetched, how long they serve, and which logins wait for them.
//
// Pure. One fetch runs at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "actors/auth/key_port.hpp"
#include "protocol/result.hpp"

namespace troupe {

class key_refresh_core {
public:
  using time = std::chrono::nanoseconds;

  /// Between two fetches for unknown keys; also the longest pause after a failure.
  static constexpr time demand_gap = std::chrono::seconds(10);
  /// Clients give up a login after 2 s.
  static constexpr time login_timeout = std::chrono::milliseconds(1500);
  static constexpr time max_age = std::chrono::hours(24);
  static constexpr size_t max_waiters = 4096;

  struct waiter {
    key_port::callback done;
    time until{};
    bool is_fresh = false;
  };
  struct effects {
    bool fetches = false;
    bool renews_sessions = false; // a key may have been withdrawn
    std::vector<waiter> released;
  };

  /// The first fetch is due at once.
  explicit key_refresh_core(time interval) : interval_(interval) {}

  const std::shared_ptr<const issuer_keys>& keys() const { return keys_; }

  /// False: no fetch can end in time, or too many logins wait.
  bool await(const key_port::callback& done, time now);
  /// Also makes a fetch due.
  void on_reload(time interval);
  void on_fetched(result<issuer_keys> fetched, time now);
  /// Releases all logins.
  effects stop();

  /// Call it after each event, and at the `deadline`.
  effects advance(time now);
  time deadline() const;

private:
  void release_all(bool has_succeeded);

  std::shared_ptr<const issuer_keys> keys_ = std::make_shared<const issuer_keys>();
  time interval_, due_{}, next_demand_{}, fetched_at_{}, retry_pause_{};
  bool is_fetching_ = false, is_stopped_ = false;
  std::deque<waiter> waiters_; // the oldest first
  effects pending_;
};

} // namespace troupe
