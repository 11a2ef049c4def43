// When the messages of a stream become cold: its metadata `troupe.cold_after` and
// `troupe.local_bytes`, and the streams that cannot have them.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// A message is due once either of them says so.
struct cold_rules {
  std::optional<std::chrono::nanoseconds> cold_after;
  std::optional<std::uint64_t> local_bytes; // at most INT64_MAX
};

/// Returns the keys that have an effect. O(log keys).
cold_rules cold_rules_of(const stream_config& config);
/// Returns why one of the two keys cannot have this value in this stream, or the empty text.
std::string_view check_cold_option(std::string_view key, std::string_view value,
                                   const stream_config& config);

/// Returns whether one of the two keys has an effect.
bool is_tiered_stream(const stream_config& config);
/// Returns whether the stream has one of the keys or has had one, and so may have cold messages.
bool uses_cold_storage(const stream_config& config);
/// Notes in `asked` that the stream has had a key, unless it still has one.
void keep_cold_history(stream_config& asked, const stream_config& existing);

/// Returns whether the stream has the name and the subjects that clients give an object store.
bool is_object_store(const stream_config& config);
/// Refuses by name a configuration that cannot have cold messages, whatever its metadata says.
std::optional<api_error> check_cold_compatible(const stream_config& config);

/// Returns the bytes that a stream reserves on each replica: the lesser of `max_bytes` and
/// `troupe.local_bytes`. Without the key it returns `max_bytes` as it is, also if that is negative.
std::int64_t reserved_bytes_of(const stream_config& config);

} // namespace troupe
