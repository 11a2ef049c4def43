#include "actors/reactor/own_addresses.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include <cerrno>
#include <memory>
#include <system_error>

#include "actors/observe/logger.hpp"
#include "protocol/host_port.hpp"

namespace troupe {
namespace {

/// As Go's IsGlobalUnicast.
bool is_global(const in_addr& at) {
  const uint32_t bits = ntohl(at.s_addr);
  const bool loopback = bits >> 24 == IN_LOOPBACKNET, link_local = bits >> 16 == 0xa9fe;
  return bits != INADDR_ANY && bits != INADDR_BROADCAST && !loopback && !link_local
         && !IN_MULTICAST(bits);
}
bool is_global(const in6_addr& at) {
  return !IN6_IS_ADDR_UNSPECIFIED(&at) && !IN6_IS_ADDR_LOOPBACK(&at) && !IN6_IS_ADDR_LINKLOCAL(&at)
         && !IN6_IS_ADDR_MULTICAST(&at);
}

std::optional<std::vector<std::string>> list_hosts(const std::string& host, told_to whom) {
  if (!is_every_address(host)) return std::vector{host};
  ifaddrs* found = nullptr;
  if (::getifaddrs(&found) != 0) {
    log::error(
        "Cannot list the addresses of this machine ({}), so the listener on {} advertises "
        "none. Allow AF_NETLINK in the service's RestrictAddressFamilies, or name an address "
        "in client_advertise and in each advertise",
        std::generic_category().message(errno), host);
    return std::nullopt;
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> all(found, ::freeifaddrs);
  std::vector<std::string> hosts;
  for (const ifaddrs* i = all.get(); i != nullptr; i = i->ifa_next) {
    if (i->ifa_addr == nullptr || (i->ifa_flags & IFF_UP) == 0) continue;
    const int family = i->ifa_addr->sa_family;
    char text[INET6_ADDRSTRLEN];
    bool global = false;
    if (family == AF_INET) {
      const in_addr& at = reinterpret_cast<const sockaddr_in*>(i->ifa_addr)->sin_addr;
      global = is_global(at);
      ::inet_ntop(family, &at, text, sizeof text);
    } else if (family == AF_INET6) {
      const in6_addr& at = reinterpret_cast<const sockaddr_in6*>(i->ifa_addr)->sin6_addr;
      global = is_global(at);
      ::inet_ntop(family, &at, text, sizeof text);
    } else {
      continue;
    }
    if (global || whom == told_to::anybody) hosts.emplace_back(text);
  }
  return hosts;
}

} // namespace

std::vector<std::string> reachable_hosts(const std::string& host, told_to whom) {
  if (auto hosts = list_hosts(host, whom)) return std::move(*hosts);
  if (whom == told_to::anybody) return {"127.0.0.1"};
  return {};
}

std::optional<std::string> announced_host(const std::string& host) {
  const auto hosts = list_hosts(host, told_to::elsewhere);
  if (!hosts) return std::nullopt;
  return hosts->empty() ? host : hosts->front();
}

} // namespace troupe
