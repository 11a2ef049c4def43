#include "actors/links/route_dialer.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <ranges>

#include "actors/fetch/name_lookup.hpp"
#include "protocol/host_port.hpp"
#include "protocol/system_error.hpp"

namespace troupe::links {
namespace {

/// Bounds the time of one dial. The next dial draws other addresses.
constexpr int max_addresses_of_a_dial = 64;

/// A socket, or -1 with errno.
int connect_to(const addrinfo& to, int patience_ms) {
  const int fd = ::socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  int failure = ::connect(fd, to.ai_addr, to.ai_addrlen) == 0 ? 0 : errno;
  if (failure == EINPROGRESS) {
    pollfd ready{fd, POLLOUT, 0};
    socklen_t bytes = sizeof failure;
    if (::poll(&ready, 1, patience_ms) != 1) failure = ETIMEDOUT;
    else if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &bytes) != 0) failure = errno;
  }
  if (failure == 0) {
    const int on = 1;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return fd;
  }
  ::close(fd);
  errno = failure;
  return -1;
}

/// As Go words it.
std::string why_not(int code) {
  return code == ETIMEDOUT ? "i/o timeout" : "connect: " + system_error_text(code);
}

} // namespace

result<connected_socket> connect_route(const std::string& address,
                                       std::chrono::nanoseconds patience) {
  const auto ms = static_cast<int>(std::clamp<int64_t>(patience.count() / 1'000'000, 1, INT32_MAX));
  const std::string host = host_of(address), port = address.substr(address.rfind(':') + 1);
  const auto lookup_failure = [&](const std::string& why) {
    return error{errc::unavailable, "lookup " + host + ": " + why};
  };
  const host_addresses all = system_addresses(host);
  if (!all) return lookup_failure(all.error().context);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST;
  const size_t hosts = count_hosts(*all);
  int failure = 0;
  for (const std::string& one : *all | std::views::take(max_addresses_of_a_dial)) {
    addrinfo* found = nullptr;
    if (const int code = ::getaddrinfo(one.c_str(), port.c_str(), &hints, &found); code != 0)
      return lookup_failure(lookup_error_text(code));
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> guard(found, ::freeaddrinfo);
    if (const int fd = connect_to(*found, ms); fd >= 0)
      return connected_socket{fd, {hosts, hosts > 1 && failure != 0}};
    failure = errno;
  }
  return error{errc::unavailable, "dial tcp " + address + ": " + why_not(failure)};
}

} // namespace troupe::links
