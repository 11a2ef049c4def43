// The roles that a JWT of operator mode or of a callout names by tags `troupe.role:NAME`.
//
// An unknown role or a misspelt tag refuses the login, also without an `identity` block: the user
// would otherwise have no limits. Any thread.
#pragma once

#include <memory>
#include <string_view>

#include "actors/auth/auth_core.hpp"
#include "actors/auth/role_core.hpp"

namespace troupe {

/// Also a misspelt one, such as "troupe.roles:a".
bool is_role_tag(std::string_view tag);

/// `user` itself without such tags. Errors: `unauthorized`.
result<user_rules_ptr> add_tagged_roles(const user_rules_ptr& user, const role_core& roles,
                                        std::string_view system_account);

/// `inner` itself if it admits no such JWTs.
std::shared_ptr<const authenticator> with_tagged_roles(std::shared_ptr<const authenticator> inner,
                                                       const config::server_options& options);

} // namespace troupe
