// The port where other servers connect. A member of an actor on the links' reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "actors/reactor/reactor.hpp"

namespace troupe::links {

class link_listener final : private io_handler {
public:
  /// Takes over a connected, non-blocking socket.
  using handler = std::function<void(int fd, const std::string& ip)>;

  /// Takes over the listening socket `fd`, if it is one. `kind` is for the log: "Route".
  link_listener(int fd, const char* kind, handler on_accepted)
      : fd_(fd), kind_(kind), on_accepted_(std::move(on_accepted)) {}
  link_listener(const link_listener&) = delete;
  link_listener& operator=(const link_listener&) = delete;
  ~link_listener();

  /// `keeper` is kept alive until `close`.
  void open(reactor& home, caf::resumable* keeper);
  /// The listener pauses when the system is out of descriptors. Its owner calls this once a second.
  void retry();
  void close();

private:
  void on_io(uint32_t events) override;

  int fd_;
  const char* kind_;
  handler on_accepted_;
  reactor* home_ = nullptr; // while the socket is watched
  uint32_t slot_ = 0;
};

} // namespace troupe::links
