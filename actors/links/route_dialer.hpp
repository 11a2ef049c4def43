// Opens connections to other servers: looks up their names and waits for them, on threads of its
// own.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <string>

#include "actors/fetch/wait_pool.hpp"
#include "protocol/result.hpp"

namespace troupe::links {

/// Blocks until host:port is connected, for `patience` at each of its addresses.
result<int> connect_route(const std::string& address,
                          std::chrono::nanoseconds patience = std::chrono::seconds(1));

class route_dialer {
public:
  /// Called on another thread with a connected, non-blocking socket.
  using callback = std::function<void(result<int>)>;

  /// `address` is host:port.
  void dial(const std::string& address, const callback& done);
  void stop() { threads_.stop(); }

private:
  wait_pool threads_{16, 1024};
};

} // namespace troupe::links
