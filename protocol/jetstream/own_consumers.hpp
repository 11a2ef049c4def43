// The rules for a consumer that a scoped request creates (scope_header.hpp).
//
// Its owner and its user stand in its metadata, so logs, transfers and backups carry them as they
// are. Only the leader sets those keys. A stored consumer may lack the user, and then serves only
// the rights that it was created with.
//
// Pure.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/consumer_info.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// Bounds how long it outlasts the rights of a user who had no session when those changed.
inline constexpr std::chrono::minutes longest_own_inactivity{10};

/// Empty: it has none.
std::string_view consumer_owner(const consumer_config& config);
bool is_owned_consumer(const consumer_config& config);
api_error foreign_consumer_error();

/// Returns whether `nats stream view` gives its consumers such names. It asks for a durable one,
/// which `assign_owner` makes ephemeral.
bool is_pager_name(std::string_view consumer);
/// Returns whether the consumer has no filter, or only `>`.
bool is_unfiltered(const consumer_config& config);

/// Returns whether the request may use the consumer: it is the user's own, and the user may read
/// all that its filters match. A revocation gets the user's other consumers instead.
bool admits(const request_scope& scope, const consumer_config& config);

/// Returns whether the request may see the state of a consumer that it may not use.
bool shows_state(const request_scope& scope, std::string_view consumer);
/// Removes the parts of an info that would let its reader take or imitate deliveries.
void hide_addresses(consumer_info& info);

/// Gives a request without a filter those `read` filters that cover the stream's subjects, if its
/// scope asks for that. The stream may hold other subjects, now or later. `old` may be nullptr.
std::optional<api_error> imply_filters(create_consumer_request& asked, const consumer_config* old,
                                       const std::optional<request_scope>& scope,
                                       const stream_config& stream);

/// Sets or removes the owner and the user of `asked`, before the other rules. `old` has its name,
/// and may be nullptr. If only one of the two has an owner afterwards, `asked` must replace `old`
/// and not update it: the waiting pulls of `old` would get messages that their user may not read.
std::optional<api_error> assign_owner(consumer_config& asked, const consumer_config* old,
                                      const std::optional<request_scope>& scope,
                                      const stream_config& stream);

/// No guard sees the consumers in an archive, so they may send to inboxes only.
std::optional<api_error> check_scoped_restore(const consumer_config& config);

} // namespace troupe
