// The clock, the readiness of sockets and the seeds of hashes, where they do not come from the
// kernel: the simulation runs the reactors and their actors on a machine of its own.
//
// A server never sets one. It pays one untaken branch beside each system call concerned.
#pragma once

#include <sys/epoll.h>

#include <chrono>
#include <cstdint>
#include <random>

namespace troupe {

class socket_set;

class machine_port {
public:
  /// Of this thread; nullptr: the kernel. While it is set, `listen_tcp` binds nothing.
  static inline constinit thread_local machine_port* current = nullptr;

  /// For `steady_now`.
  virtual std::chrono::nanoseconds now() = 0;
  virtual uint64_t seed() = 0;
  /// As epoll_ctl. `fd` is that of a `transport` which this machine has made.
  virtual void control(const socket_set& set, int op, int fd, const epoll_event* event) = 0;
  /// As epoll_wait, without waiting.
  virtual int ready(const socket_set& set, epoll_event* events, int room) = 0;

protected:
  ~machine_port() = default;
};

/// For hashes and draws; not for secrets.
inline uint64_t random_seed() {
  if (machine_port::current != nullptr) return machine_port::current->seed();
  std::random_device source;
  return uint64_t{source()} << 32 | source();
}

} // namespace troupe
