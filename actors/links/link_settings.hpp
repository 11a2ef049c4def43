// The limits that a route and a gateway connection have in common.
#pragma once

#include <chrono>
#include <cstdint>

#include "actors/links/socket_settings.hpp"

namespace troupe::links {

struct link_settings : socket_settings {
  uint32_t max_connect_line = 0;                                        // 0: as other lines
  std::chrono::nanoseconds handshake_timeout = std::chrono::seconds(2); // of CONNECT and INFO
  std::chrono::nanoseconds ping_interval = std::chrono::seconds(30);
  int64_t ping_max = 2;
  int64_t max_payload = int64_t{64} * 1024 * 1024; // of a message from a peer, with its headers
};

} // namespace troupe::links
