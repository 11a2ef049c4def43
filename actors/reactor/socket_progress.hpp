// How far a peer has got with what was sent to it.
#pragma once

#include <cstdint>

namespace troupe {

/// All bytes of a TCP socket that the peer's side has acknowledged; 0 where the system cannot tell.
/// While the peer reads nothing it stays the same, apart from what its receive buffer still takes.
/// Costs a system call.
int64_t acknowledged_bytes(int fd);
/// The bytes that the socket has taken and the peer's side has not acknowledged; as above.
int64_t unacknowledged_bytes(int fd);
/// The bytes that have arrived from the peer and are not read yet; as above.
int64_t unread_socket_bytes(int fd);

} // namespace troupe
