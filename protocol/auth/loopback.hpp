// Whether traffic to a host stays on this machine.
//
// Pure: no name is looked up.
#pragma once

#include <string_view>

#include "protocol/auth/user_limits.hpp"

namespace troupe {

/// "localhost", or a loopback address without brackets.
inline bool is_loopback_host(std::string_view host) {
  const claim_strings networks{"127.0.0.0/8", "::1/128"};
  return host == "localhost" || source_allowed(networks, host);
}

} // namespace troupe
