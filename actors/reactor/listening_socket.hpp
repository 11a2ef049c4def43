// TCP sockets that listen, for every port of the process, and the addresses of those who come.
//
// Thread: any. `listen_tcp` may wait for the system's name service.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>

#include "protocol/result.hpp"

namespace troupe {

struct listening_socket {
  int fd = -1; // non-blocking; the caller owns it
  uint16_t port = 0;
};

/// `later`: the port is taken, and nobody can connect before `begin_listening`. Until then the
/// system lets another process take it too; whoever listens first has it.
enum class listening : uint8_t { at_once, later };

/// `port` -1 or 0: the system picks one. Every address of IPv6 includes those of IPv4. Of a name's
/// addresses the first of IPv4 is taken, as Go does: "localhost" is where clients look for it,
/// whatever /etc/hosts adds. The error is Go's, "listen tcp 0.0.0.0:4222: bind: address already in
/// use".
result<listening_socket> listen_tcp(const std::string& host, int port,
                                    listening when = listening::at_once);
/// Errors as those of `listen_tcp`, which `host` and `port` are of.
result<void> begin_listening(int fd, const std::string& host, int port);

struct peer_address {
  std::string ip; // one of IPv4 that came over IPv6 is shown as such
  uint16_t port = 0;
};
peer_address address_of(const sockaddr_storage& from);
/// The other end of a connected socket; empty if that has gone.
peer_address peer_address_of(int fd);

} // namespace troupe
