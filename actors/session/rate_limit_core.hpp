// Rate limits of publishers: token buckets that hold one second.
//
// A message reserves its amount, and waits until the bucket has it. So connections that share a
// bucket take turns, and a new one stands at the end of the line.
//
// Pure; times are those of the steady clock. Buckets are for any thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "config/security_options.hpp"

namespace troupe {

class rate_bucket {
public:
  using nanos = std::chrono::nanoseconds;

  explicit rate_bucket(config::rate_limit limit) : limit_(limit) {}

  const config::rate_limit& limit() const { return limit_; }
  /// Returns when the message is due. One that exceeds the bucket is due when that is full.
  nanos reserve(std::size_t bytes, nanos now);
  /// For a message that will not be published.
  void refund(std::size_t bytes);
  bool is_full(nanos now) const;
  /// Counts the connections that wait here although their client has left.
  void add_departed(int change) { departed_ += change; }
  int departed() const { return departed_; }

private:
  const config::rate_limit limit_;
  // When each is full again, in sixteenths of a nanosecond.
  std::atomic<std::int64_t> msgs_{0}, bytes_{0};
  std::atomic<int> departed_{0};
};

/// Leads one connection's messages through its user's bucket and then its account's. A message that
/// waits for the first takes nothing from the account's other users.
class rate_gate {
public:
  using nanos = std::chrono::nanoseconds;
  /// Of the user and of the account; one may be null.
  using bucket_pair = std::array<std::shared_ptr<rate_bucket>, 2>;
  /// Each keeps a socket, and a script makes them faster than they end. A crowd whose messages are
  /// due within `soon` has the higher bound.
  static constexpr int most_departed = 128, most_departed_due_soon = 4096;
  static constexpr nanos soon = std::chrono::seconds(30);

  explicit rate_gate(bucket_pair buckets) : buckets_(std::move(buckets)) {}
  ~rate_gate();
  rate_gate(const rate_gate&) = delete;
  rate_gate& operator=(const rate_gate&) = delete;

  const bucket_pair& buckets() const { return buckets_; }
  /// After a no, ask again for the same message at `due()`. It may pass up to `early` before that.
  bool admit(std::size_t bytes, nanos now, nanos early = {});
  /// The message that was admitted last is not published after all.
  void refund_last() { refund(buckets_.size()); }
  bool holds_message() const { return reserved_in_ != 0; }
  nanos due() const { return due_; }
  bool waits_for_user() const { return reserved_in_ == 1; }
  void on_departed();
  /// So many connections wait without their clients that a new one is refused.
  bool is_crowded(nanos now) const;

private:
  void refund(std::size_t buckets);
  rate_bucket& first() const { return buckets_[0] ? *buckets_[0] : *buckets_[1]; }

  const bucket_pair buckets_;
  // Of the message at hand:
  std::size_t bytes_ = 0, reserved_in_ = 0; // so many of `buckets_`
  nanos due_ = nanos::min();
  bool has_departed_ = false;
};

/// Of a node. A bucket outlives its connections until it is full, so a reconnect clears no
/// debt.
class rate_buckets {
public:
  /// `user`: nothing for the account's own. Another limit makes a new bucket.
  std::shared_ptr<rate_bucket> find(const std::string& account, std::optional<std::string> user,
                                    config::rate_limit limit, rate_bucket::nanos now);
  /// No client has had a limit so far.
  bool empty();

private:
  std::mutex mutex_;
  std::map<std::pair<std::string, std::optional<std::string>>, std::shared_ptr<rate_bucket>> all_;
  std::size_t sweeps_at_ = 0; // a size
};

struct tagged_rate_limit {
  config::rate_limit limit;
  std::string ignored; // a tag `troupe.*` without effect
};
/// The tags of a JWT: `troupe.rate_msgs:N` and `troupe.rate_bytes:N`.
tagged_rate_limit rate_limit_of_tags(std::span<const std::string> tags);

} // namespace troupe
