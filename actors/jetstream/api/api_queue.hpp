// Counters of the API: answered requests, and the bounds of those that wait for the manager.
//
// Thread: any.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "actors/jetstream/api/manager_link.hpp"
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
  explicit api_queue(const config::jetstream_options& options) {
    lanes_[0].limit = options.request_queue_limit;
    lanes_[1].limit = options.info_queue_limit;
  }

  /// False: the queue is full. Otherwise `leave` follows.
  bool enter(api_call call, const api_request& request) {
    lane& in = lane_of(call);
    const bool has_place = in.requests.fetch_add(1) < in.limit;
    const bool has_room = in.bytes.fetch_add(weight(request)) < most_bytes;
    if (!has_place || !has_room) leave(call, request);
    return has_place && has_room;
  }
  void leave(api_call call, const api_request& request) {
    --lane_of(call).requests;
    lane_of(call).bytes -= weight(request);
  }
  std::uint64_t waiting() const {
    return static_cast<std::uint64_t>(lanes_[0].requests + lanes_[1].requests);
  }

  static std::size_t weight(const api_request& r) {
    return r.subject.size() + r.reply.size() + r.headers.size() + r.body.size();
  }
  static bool is_info(api_call call) {
    using enum api_call;
    return call == account_info || call == stream_names || call == stream_list
           || call == stream_info || call == consumer_names || call == consumer_list
           || call == consumer_info;
  }

private:
  static constexpr std::size_t most_bytes = std::size_t{64} << 20;
  struct lane {
    std::int64_t limit = 0;
    std::atomic<std::int64_t> requests{0};
    std::atomic<std::size_t> bytes{0};
  };

  lane& lane_of(api_call call) { return lanes_[is_info(call) ? 1 : 0]; }

  std::array<lane, 2> lanes_;
};

} // namespace troupe::jetstream
