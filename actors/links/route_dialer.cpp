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

#include "protocol/host_port.hpp"
#include "protocol/system_error.hpp"

namespace troupe::links {
namespace {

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

result<int> connect_route(const std::string& address, std::chrono::nanoseconds patience) {
  const auto ms = static_cast<int>(std::clamp<int64_t>(patience.count() / 1'000'000, 1, INT32_MAX));
  const size_t colon = address.rfind(':');
  const std::string host = host_of(address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int rc = ::getaddrinfo(host.c_str(), address.substr(colon + 1).c_str(), &hints, &found);
  if (rc != 0) return error{errc::unavailable, "lookup " + host + ": " + lookup_error_text(rc)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> guard(found, ::freeaddrinfo);
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next)
    if (const int fd = connect_to(*one, ms); fd >= 0) return fd;
  return error{errc::unavailable, "dial tcp " + address + ": " + why_not(errno)};
}

} // namespace troupe::links
