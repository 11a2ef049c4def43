// Opens a connection to another server. Not on a reactor: it looks up the name, and waits.
#pragma once

#include <chrono>
#include <string>

#include "protocol/result.hpp"

namespace troupe::links {

/// Blocks until host:port is connected, for `patience` at each of its addresses. The socket is
/// non-blocking.
result<int> connect_route(const std::string& address, std::chrono::nanoseconds patience);

} // namespace troupe::links
