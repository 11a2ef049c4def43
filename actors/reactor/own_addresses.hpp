// Addresses of this machine, as others are told them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

enum class told_to : uint8_t {
  anybody,  // with those that only this machine reaches
  elsewhere // global ones
};

/// Where a listener on `host` is reached: one that listens everywhere has all addresses that are
/// up. If the system refuses to list them, this logs an error, and only `anybody` gets the
/// loopback.
std::vector<std::string> reachable_hosts(const std::string& host, told_to whom);

/// Returns the one address of a listener on `host` that other servers are told: the first global
/// one, and `host` on a machine without any. Logs an error and returns nothing if the system
/// refuses to list its addresses.
std::optional<std::string> announced_host(const std::string& host);

} // namespace troupe
