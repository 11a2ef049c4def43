// Counters of the API: answered requests, and the bounds of those that wait for the manager.
//
// Thread: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "actors/jetstream/api/request_shares.hpp"
#include "config/jetstream_options.hpp"
#include "protocol/jetstream/api_subject.hpp"

namespace troupe::jetstream {

/// Of an account or of the node.
struct api_counters {
  std::atomic<std::uint64_t> total{0}, errors{0};
};

/// Requests that only read have a bound of their own, so that they cannot crowd out changes.
class api_queue {
public:
  explicit api_queue(const config::jetstream_options& options)
      : changes_(options.request_queue_limit), infos_(options.info_queue_limit) {}

  /// False: the queue is full for this account. Otherwise `leave` follows.
  bool enter(api_call call, const api_request& request) {
    const std::lock_guard lock(mutex_);
    return lane_of(call).enter(request);
  }
  void leave(api_call call, const api_request& request) {
    const std::lock_guard lock(mutex_);
    lane_of(call).leave(request);
  }
  std::uint64_t waiting() const {
    const std::lock_guard lock(mutex_);
    return static_cast<std::uint64_t>(changes_.waiting() + infos_.waiting());
  }

  static bool is_info(api_call call) {
    using enum api_call;
    return call == account_info || call == stream_names || call == stream_list
           || call == stream_info || call == consumer_names || call == consumer_list
           || call == consumer_info;
  }

private:
  request_shares& lane_of(api_call call) { return is_info(call) ? infos_ : changes_; }

  mutable std::mutex mutex_;
  request_shares changes_, infos_;
};

} // namespace troupe::jetstream
