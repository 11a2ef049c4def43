// The JSON entries of an archive. Version 2 has `state.json`, then `consumers/<name>` for each
// consumer.
//
// Pure. The readers are safe on any bytes; errors are `malformed`.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/stream_info.hpp"
#include "protocol/result.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::storage {

inline constexpr std::string_view archive_state_name = "state.json";
inline constexpr std::string_view archive_consumer_prefix = "consumers/";

/// All that stands before the first message, the magic included.
std::string archive_start(stream_state state, std::span<const stored_consumer> consumers,
                          int64_t now, std::string_view source_positions = {});

/// Only the counts, the sequences and the last time.
result<stream_state> read_archived_state(std::string_view json);
/// From the same entry: the text of a source checkpoint, or an empty one.
result<std::string> read_archived_source_positions(std::string_view json);
/// Only `config`, which is not checked, and `state`.
result<stored_consumer> read_archived_consumer(std::string_view json);

/// From the `meta.inf` of version 1.
result<std::string> read_archived_stream_name(std::string_view json);

} // namespace troupe::storage
