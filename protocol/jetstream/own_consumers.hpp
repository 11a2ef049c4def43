// The rules for a consumer that a scoped request creates (scope_header.hpp).
//
// Its owner stands in its metadata, so logs, transfers and backups carry it as they are. Only the
// leader sets that key. A server that ignores it serves no scoped request either.
//
// Pure.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// Bounds how long it outlasts the rights of a user who had no session when those changed.
inline constexpr std::chrono::minutes longest_own_inactivity{10};

/// Empty: it has none.
std::string_view consumer_owner(const consumer_config& config);
api_error foreign_consumer_error();

/// Before the other rules: sets or removes the owner of `asked`. `old` has its name, and may be
/// nullptr. If the two owners differ afterwards, `asked` must replace `old` and not update it:
/// the waiting pulls of `old` would get messages that their user may not read.
std::optional<api_error> assign_owner(consumer_config& asked, const consumer_config* old,
                                      const std::optional<request_scope>& scope,
                                      const stream_config& stream);

/// No guard sees the consumers in an archive, so they may send to inboxes only.
std::optional<api_error> check_scoped_restore(const consumer_config& config);

} // namespace troupe
