// STREAM.SNAPSHOT and STREAM.RESTORE with their responses. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/stream_info.hpp"

namespace troupe {

struct snapshot_request {
  std::string deliver_subject;
  bool no_consumers = false;
  int64_t chunk_size = 0;  // once read: 1 KiB to 1 MiB
  int64_t window_size = 0; // once read: one chunk to 32 MiB
  bool check_messages = false;
  uint64_t from = 0; // ours: of earlier messages the archive only tells which are gone
};

struct restore_request {
  stream_config config;
  int64_t created = 0; // ours: the stream's identity; 0: a new one
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      snapshot_request& out);
std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      restore_request& out);

/// A client's restore has so many times the bounds of a creation: a stream has gained defaults
/// since, and those of an account come back in any order.
inline constexpr size_t restore_bound_factor = 2;
/// Returns whether a client's restore exceeds those bounds. The values of its `state` do not count:
/// that may list each deleted message, and is only skipped.
bool is_oversized_restore(std::string_view body, size_t size_factor);

std::string snapshot_response(const stream_info& info);
std::string restore_response(std::string_view deliver_subject);

/// Whether a subject from a document or an archive is valid and can stand in a protocol line.
bool is_sendable_subject(std::string_view subject);

} // namespace troupe
