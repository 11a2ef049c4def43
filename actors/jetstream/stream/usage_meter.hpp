// What the streams of an account take of its share and of the server's.
//
// Thread: any; each stream tells its own difference.
#pragma once

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>

#include "protocol/jetstream/stream_config.hpp"
#include "storage/volume_gauge.hpp"

namespace troupe::jetstream {

/// Bytes of one kind of storage. Below 0: no limit.
struct storage_meter {
  std::atomic<std::int64_t> used{0};
  std::atomic<std::int64_t> others{0}; // in a cluster: of other streams under the same limit
  std::atomic<std::int64_t> limit{-1};
  std::atomic<std::int64_t> warned_at{0};
  std::shared_ptr<storage::volume_gauge> volume; // of a cluster node's disk; set before any stream

  bool has_room(std::int64_t more) const {
    const std::int64_t most = limit.load(std::memory_order_relaxed);
    return most < 0
           || used.load(std::memory_order_relaxed) + others.load(std::memory_order_relaxed) + more
                  <= most;
  }
  bool is_exceeded() const { return !has_room(0) || (volume && volume->room() < 0); }
  /// True once a minute for all streams together, and after a step of the clock.
  bool takes_warning(std::int64_t now) {
    constexpr std::int64_t minute_ns = 60'000'000'000;
    std::int64_t last = warned_at.load(std::memory_order_relaxed);
    return std::abs(now - last) >= minute_ns && warned_at.compare_exchange_strong(last, now);
  }
};

/// Of the server, or of one account.
struct usage_meter {
  storage_meter memory, disk;

  storage_meter& of(storage_type kind) { return kind == storage_type::memory ? memory : disk; }
};

/// A stream's part in both. What it took goes when it does.
class stream_usage {
public:
  stream_usage(std::shared_ptr<usage_meter> server, std::shared_ptr<usage_meter> account,
               storage_type kind)
      : server_(std::move(server)), account_(std::move(account)), kind_(kind) {}
  ~stream_usage() { set(0); }
  stream_usage(const stream_usage&) = delete;
  stream_usage& operator=(const stream_usage&) = delete;

  void set(std::int64_t bytes) {
    const std::int64_t more = bytes - told_;
    if (more == 0) return;
    server_->of(kind_).used.fetch_add(more, std::memory_order_relaxed);
    account_->of(kind_).used.fetch_add(more, std::memory_order_relaxed);
    told_ = bytes;
  }
  /// The stream has moved to another tier.
  void move_to(std::shared_ptr<usage_meter> account) {
    const std::int64_t bytes = told_;
    set(0);
    account_ = std::move(account);
    set(bytes);
  }
  const std::shared_ptr<usage_meter>& tier() const { return account_; }
  bool server_has_room() const { return !server().is_exceeded(); }
  bool account_has_room(std::int64_t more) const { return account_->of(kind_).has_room(more); }
  storage_meter& server() const { return server_->of(kind_); }
  storage_meter& account() const { return account_->of(kind_); }

private:
  std::shared_ptr<usage_meter> server_, account_;
  storage_type kind_;
  std::int64_t told_ = 0;
};

} // namespace troupe::jetstream
