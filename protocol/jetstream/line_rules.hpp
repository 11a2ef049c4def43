// The fields of streams and consumers that become words of protocol lines. The API, restores and
// imports refuse a configuration that fails here; a stored one opens without that part.
//
// Pure.
#pragma once

#include <cstddef>
#include <optional>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// A line has up to three such subjects, and links take 64 KiB by default.
inline constexpr size_t max_configured_subject_bytes = size_t{16} * 1024;

std::optional<api_error> check_origin_lines(const stream_source& origin, bool is_mirror);
std::optional<api_error> check_stream_lines(const stream_config& config);
std::optional<api_error> check_consumer_lines(const consumer_config& config);

} // namespace troupe
