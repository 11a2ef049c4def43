// The port where other servers connect. A member of a supervisor of links.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "actors/links/link_messages.hpp"
#include "actors/reactor/reactor.hpp"

namespace troupe::links {

class link_listener final : private io_handler {
public:
  static constexpr nanos retry_interval = std::chrono::seconds(1);

  using handler = std::function<void(open_socket)>;

  /// Takes over the listening socket `fd`, if it is one. `kind` is for the log: "Route".
  link_listener(int fd, const char* kind, handler on_accepted)
      : fd_(fd), kind_(kind), on_accepted_(std::move(on_accepted)) {}
  link_listener(const link_listener&) = delete;
  link_listener& operator=(const link_listener&) = delete;
  ~link_listener();

  /// `keeper` is kept alive until `close`.
  void open(reactor& home, caf::resumable* keeper);
  /// The listener pauses when the system is out of descriptors. Due at each `retry_interval`.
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
