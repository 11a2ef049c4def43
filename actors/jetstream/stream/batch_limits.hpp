// The limits of atomic and fast batches (`jetstream.limits.batch`), and the node's open batches.
//
// Thread: any. One per node; the limits are set before the first stream starts.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "protocol/fair_share.hpp"

namespace troupe::jetstream {

/// Of the node or of an account.
struct batch_usage {
  std::atomic<std::int64_t> open_atomic{0}, open_fast{0};
  std::atomic<std::int64_t> staged_bytes{0}; // of the open atomic batches
};

/// One of those figures, for the node and for an account at once.
struct batch_counter {
  std::atomic<std::int64_t>& node;
  std::atomic<std::int64_t>& account;

  void add(std::int64_t more) const {
    node += more;
    account += more;
  }
  /// Whether the account's share of `limit` holds so much more.
  bool fits(std::int64_t more, std::int64_t limit) const {
    return has_share(account + more - 1, node + more - 1, limit);
  }
};

/// A limit of 0 means its default.
struct batch_limits {
  std::int64_t per_stream = 0;        // open at once: 50 atomic and 1,000 fast ones
  std::int64_t total = 0;             // on the node: 1,000 atomic and 50,000 fast ones
  std::int64_t messages = 0;          // of an atomic batch: 1,000
  std::chrono::nanoseconds timeout{}; // without a message: 10 s
  std::int64_t node_bytes = 1 << 30;  // of all atomic batches

  batch_usage node;
  /// Lives as long as this.
  batch_usage& of(const std::string& account) {
    const std::lock_guard lock(mutex_);
    return accounts_[account];
  }

private:
  std::mutex mutex_;
  std::map<std::string, batch_usage> accounts_;
};

} // namespace troupe::jetstream
