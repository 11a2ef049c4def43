// Types that the cores of routes and gateways share.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::links {

/// A connection to another server, unique in the life of a node.
enum class link_id : uint64_t {};

/// Where another server is dialed, and with which login.
struct route_address {
  std::string address; // host:port
  std::string user, pass;
  bool operator==(const route_address&) const = default;
};

enum class login_verdict : uint8_t { refused, accepted, pending };

} // namespace troupe::links
