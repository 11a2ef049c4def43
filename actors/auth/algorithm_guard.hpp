// Holds logins and sessions to `allowed_algorithms`, and refuses unsupported JWTs with the reason.
//
// It stands in front of the authenticator, so that a refused JWT never counts as a missing one and
// gets in as `default_sentinel`. Pure and immutable.
#pragma once

#include <memory>

#include "actors/auth/auth_core.hpp"

namespace troupe {

/// `inner` itself where no login involves a JWT: without an operator and without a callout.
std::shared_ptr<const authenticator> guard_algorithms(std::shared_ptr<const authenticator> inner,
                                                      const config::server_options& options);

} // namespace troupe
