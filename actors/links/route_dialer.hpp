// Opens a connection to another server. Not on a reactor: it looks up the name, and waits.
#pragma once

#include <chrono>
#include <string>

#include "actors/links/dialed_name.hpp"
#include "protocol/result.hpp"

namespace troupe::links {

struct connected_socket {
  int fd = -1; // non-blocking; the caller owns it
  dialed_name name;
};

/// Blocks until host:port is connected. Tries the name's addresses in a random order, for
/// `patience` each.
result<connected_socket> connect_route(const std::string& address,
                                       std::chrono::nanoseconds patience);

} // namespace troupe::links
