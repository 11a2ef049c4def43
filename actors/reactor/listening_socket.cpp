#include "actors/reactor/listening_socket.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "actors/reactor/machine_port.hpp"
#include "protocol/host_port.hpp"
#include "protocol/system_error.hpp"

namespace troupe {

namespace {

constexpr int waiting_connections = 4096;

error bind_error(const std::string& host, int port, int cause) {
  return {errc::unavailable,
          "listen tcp " + join_host_port(host, port) + ": bind: " + system_error_text(cause)};
}

/// 0, or the system's error.
int listen_at(const sockaddr* at, socklen_t bytes, listening when, listening_socket& out) {
  const int fd = ::socket(at->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int on = 1, off = 0;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (at->sa_family == AF_INET6) ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (::bind(fd, at, bytes) != 0
      || (when == listening::at_once && ::listen(fd, waiting_connections) != 0)) {
    const int cause = errno;
    ::close(fd);
    return cause;
  }
  sockaddr_storage got{};
  socklen_t size = sizeof got;
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&got), &size);
  out = {fd, address_of(got).port};
  return 0;
}

const addrinfo& preferred(const addrinfo* first) {
  for (const addrinfo* one = first; one; one = one->ai_next)
    if (one->ai_family == AF_INET) return *one;
  return *first;
}

} // namespace

peer_address address_of(const sockaddr_storage& from) {
  char text[INET6_ADDRSTRLEN] = {};
  if (from.ss_family == AF_INET) {
    auto& v4 = reinterpret_cast<const sockaddr_in&>(from);
    ::inet_ntop(AF_INET, &v4.sin_addr, text, sizeof text);
    return {text, ntohs(v4.sin_port)};
  }
  auto& v6 = reinterpret_cast<const sockaddr_in6&>(from);
  const bool mapped = IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr);
  ::inet_ntop(mapped ? AF_INET : AF_INET6, &v6.sin6_addr.s6_addr[mapped ? 12 : 0], text,
              sizeof text);
  return {text, ntohs(v6.sin6_port)};
}

result<void> begin_listening(int fd, const std::string& host, int port) {
  if (::listen(fd, waiting_connections) != 0) return bind_error(host, port, errno);
  return {};
}

result<listening_socket> listen_tcp(const std::string& host, int port, listening when) {
  const int wanted = port == -1 ? 0 : port;
  // The system's resolver would take it modulo 65536.
  if (wanted < 0 || wanted > 65535)
    return error{errc::unavailable,
                 "listen tcp: address " + std::to_string(port) + ": invalid port"};
  if (machine_port::current != nullptr) return listening_socket{-1, static_cast<uint16_t>(wanted)};
  listening_socket out;
  if (is_every_address(host)) {
    sockaddr_in6 any{};
    any.sin6_family = AF_INET6;
    any.sin6_port = htons(static_cast<uint16_t>(wanted));
    const int cause = listen_at(reinterpret_cast<sockaddr*>(&any), sizeof any, when, out);
    if (cause == 0) return out;
    const bool without_ipv6 = cause == EAFNOSUPPORT || cause == EADDRNOTAVAIL;
    if (!without_ipv6 || host == "::") return bind_error(host, wanted, cause);
  }
  addrinfo hints{};
  hints.ai_family = host.empty() ? AF_INET : AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const int rc = ::getaddrinfo(host.empty() ? nullptr : host.c_str(),
                               std::to_string(wanted).c_str(), &hints, &found);
  if (rc != 0)
    return error{errc::unavailable, "listen tcp: lookup " + host + ": " + lookup_error_text(rc)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> guard(found, ::freeaddrinfo);
  const addrinfo& at = preferred(found);
  if (const int cause = listen_at(at.ai_addr, at.ai_addrlen, when, out))
    return bind_error(host, wanted, cause);
  return out;
}

peer_address peer_address_of(int fd) {
  sockaddr_storage other{};
  socklen_t bytes = sizeof other;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&other), &bytes) != 0) return {};
  return address_of(other);
}

} // namespace troupe
