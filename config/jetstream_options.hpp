// What a server and an account are told about JetStream.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace troupe::config {

enum class store_cipher : std::uint8_t { chacha, aes };

enum class extension_wish : std::uint8_t { unstated, will_extend, no_extend };

/// Limits of atomic batches: the block `limits.batch`. 0: the default.
struct batch_options {
  std::int64_t max_inflight_per_stream = 0;
  std::int64_t max_inflight_total = 0;
  std::int64_t max_msgs = 0;
  std::chrono::nanoseconds timeout{};

  bool operator==(const batch_options&) const = default;
};

/// The switch is server_options::jetstream, the directory server_options::store_dir.
struct jetstream_options {
  std::string domain;
  std::int64_t max_memory = -1;  // bytes of all streams in memory, -1: a share of the machine's
  std::int64_t max_storage = -1; // ... on disk
  /// How long a message that was acknowledged may be nowhere but in the system's memory. Zero: it
  /// is on the disk before it is acknowledged.
  std::chrono::nanoseconds sync_interval{};
  std::chrono::nanoseconds leader_spread_delay = std::chrono::seconds(30); // zero: never
  std::chrono::nanoseconds scrub_interval = std::chrono::hours(7 * 24);    // zero: never
  std::int64_t index_cache = -1;      // bytes; below 0: the default
  bool strict = true;                 // requests with unknown fields are refused
  std::int64_t max_buffered_msgs = 0; // waiting for the disk, per stream; 0: the default
  std::int64_t max_buffered_size = 0;
  std::int64_t max_outstanding_catchup = 0;    // 0: the default
  std::int64_t max_ha_assets = 0;              // 0: no limit
  std::int64_t max_request_batch = 0;          // 0: no limit
  std::int64_t max_ack_pending = 0;            // 0: no limit
  std::int64_t default_max_consumers = 1000;   // per stream, below 0: no limit
  std::chrono::nanoseconds duplicate_window{}; // the longest, 0: no limit
  batch_options batch;
  std::string key, prev_key; // of encryption at rest; empty: none
  store_cipher cipher = store_cipher::chacha;
  std::int64_t request_queue_limit = 10'000; // API requests that wait
  std::int64_t info_queue_limit = 10'000;    // ... of those that only read
  std::size_t request_size_factor = 1;       // multiplies the limits of one API request
  std::int64_t max_concurrent_io = 0;        // 0: the default
  std::string unique_tag;
  extension_wish extension = extension_wish::unstated;
  bool migrate = false; // streams that this cluster lacks are those of a nats-server behind a route

  bool operator==(const jetstream_options&) const = default;
};

/// An account's share; -1: no limit of its own.
struct account_jetstream_options {
  std::int64_t max_memory = -1, max_storage = -1;
  std::int64_t max_streams = -1, max_consumers = -1, max_ack_pending = -1;
  std::int64_t memory_max_stream_bytes = -1, storage_max_stream_bytes = -1; // of one stream
  bool max_bytes_required = false;

  bool operator==(const account_jetstream_options&) const = default;
};

} // namespace troupe::config
