// The limits that JetStream's configurations are checked against. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "protocol/json/writer.hpp"

namespace troupe {

/// Of an account, or of one of its tiers (R1, R3) if it has some. As account info shows them; -1:
/// no limit.
struct jetstream_limits {
  int64_t max_memory = -1;
  int64_t max_storage = -1;
  int64_t max_streams = -1;
  int64_t max_consumers = -1;
  int64_t max_ack_pending = -1;
  int64_t memory_max_stream_bytes = -1;
  int64_t storage_max_stream_bytes = -1;
  bool max_bytes_required = false;
  bool operator==(const jetstream_limits&) const = default;
};

void write_json(json_writer& w, const jetstream_limits& limits);

/// Of the server: the block `limits` of its configuration. 0: no limit.
struct jetstream_server_limits {
  int64_t max_ack_pending = 0;
  int64_t max_request_batch = 0;
  std::chrono::nanoseconds duplicate_window{0};
  /// Of request_bounds.hpp. It is not sent to other nodes: the one that checks uses its own.
  size_t size_factor = 1;
};

/// What streams may reserve by `max_bytes` in memory or on disk, and what others have reserved
/// already.
struct storage_room {
  int64_t account_reserved = 0; // of the tier, without the stream that is looked at
  int64_t server_reserved = 0;  // of all accounts
  int64_t server_limit = std::numeric_limits<int64_t>::max();
};

} // namespace troupe
