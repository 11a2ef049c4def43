// Rate limits of publishers: token buckets that hold one second.
//
// A message is charged after it was published, and its connection then waits until the bucket is
// out of the debt that it had at that moment. So connections that share a bucket take turns.
//
// Pure; times are those of the steady clock. Any thread.
#pragma once

#include <algorithm>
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
  /// When the next message may follow.
  nanos charge(std::size_t bytes, nanos now);
  bool is_full(nanos now) const;

private:
  const config::rate_limit limit_;
  // When each is full again, in sixteenths of a nanosecond.
  std::atomic<std::int64_t> msgs_{0}, bytes_{0};
};

/// Of a node. A bucket outlives its connections until it is full, so a reconnect clears no
/// debt.
class rate_buckets {
public:
  /// `user`: nothing for the account's own. Another limit makes a new bucket.
  std::shared_ptr<rate_bucket> find(const std::string& account, std::optional<std::string> user,
                                    config::rate_limit limit, rate_bucket::nanos now);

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
