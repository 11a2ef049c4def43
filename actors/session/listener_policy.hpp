// What the clients of a listener with a block of its own obey. Immutable, part of node_policy.
#pragma once

#include <memory>

#include "actors/auth/auth_core.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/session/session_settings.hpp"

namespace troupe {

struct listener_policy {
  session_settings settings;
  std::shared_ptr<const authenticator> auth;
  tls_context_ptr tls; // nullptr: they come in clear
};

} // namespace troupe
