// Judges the messages that the console sends for its user: a publish, and the KICK of a client.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>

#include "actors/auth/request_guard.hpp"

namespace troupe::jetstream {

/// Returns why the user may not publish the message, or an empty text. The subject is mapped
/// already. All that a client could not send is refused, and so is each call of an API, which would
/// miss its own confirmation and its details in the audit log.
std::string objection_to_publish(const user_rules& user, const guard_port& port,
                                 const guarded_message& message);

/// Returns why the user may not send this KICK request, or an empty text.
std::string objection_to_kick(const user_rules& user, const guard_port& port,
                              bool in_system_account, const guarded_message& request);

/// Returns why the console follows no mapping of this subject, or an empty text if it has none.
std::string objection_to_mapping(const guard_port& port, std::string_view subject);

/// Returns the permission that a request lacks for its subject or its reply, or an empty text.
std::string missing_permission(const user_rules& user, std::string_view subject,
                               std::string_view reply);

} // namespace troupe::jetstream
