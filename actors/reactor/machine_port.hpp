// The clock, the readiness of sockets, threads and the seeds of hashes, where they do not come from
// the kernel: the simulation runs the reactors and their actors on a machine of its own.
//
// A server never sets one. It pays one untaken branch beside each system call concerned.
#pragma once

#include <sys/epoll.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>

namespace troupe {

class cluster_clock;
class socket_set;

/// Stands for a thread that works in steps. No step runs after the destructor.
class machine_thread {
public:
  /// Never blocks. Returns the `steady_now` at which the next step is due without a `wake`.
  using step = std::function<std::chrono::nanoseconds()>;
  static constexpr std::chrono::nanoseconds idle = std::chrono::nanoseconds::max();

  virtual ~machine_thread() = default;
  /// A step follows after a delay, never within the call.
  virtual void wake() = 0;
};

class machine_port {
public:
  /// Of this thread; nullptr: the kernel. While it is set, `listen_tcp` binds nothing.
  static inline constinit thread_local machine_port* current = nullptr;

  /// For `steady_now`.
  virtual std::chrono::nanoseconds now() = 0;
  /// Of the process that runs.
  virtual cluster_clock& process_clock() = 0;
  virtual uint64_t seed() = 0;
  /// As epoll_ctl. `fd` is that of a `transport` which this machine has made.
  virtual void control(const socket_set& set, int op, int fd, const epoll_event* event) = 0;
  /// As epoll_wait, without waiting.
  virtual int ready(const socket_set& set, epoll_event* events, int room) = 0;
  virtual std::unique_ptr<machine_thread> make_thread(machine_thread::step step) = 0;
  /// Runs `body` soon, where it may `wait_until`.
  virtual void run_on_thread(std::function<void()> body) = 0;
  /// Runs everything else until the condition holds. Not on a reactor, and not under a lock.
  virtual void wait_until(const std::function<bool()>& is_ready) = 0;

protected:
  ~machine_port() = default;
};

/// Call it before blocking for another thread, with the condition under which that returns at once.
/// A machine has no other thread, so it does their work now.
template <class Condition>
void yield_until(Condition is_ready) {
  if (machine_port::current != nullptr) machine_port::current->wait_until(is_ready);
}

/// For hashes and draws; not for secrets.
inline uint64_t random_seed() {
  if (machine_port::current != nullptr) return machine_port::current->seed();
  std::random_device source;
  return uint64_t{source()} << 32 | source();
}

} // namespace troupe
