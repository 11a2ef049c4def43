#include "actors/links/link_listener.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "actors/observe/logger.hpp"
#include "actors/reactor/descriptor_reserve.hpp"
#include "actors/reactor/listening_socket.hpp"
#include "protocol/system_error.hpp"

namespace troupe::links {

link_listener::~link_listener() {
  if (fd_ >= 0) ::close(fd_);
}

void link_listener::open(reactor& home, caf::resumable* keeper) {
  if (fd_ < 0) return;
  slot_ = home.watch(fd_, EPOLLIN, this, keeper);
  home_ = &home;
}

void link_listener::retry() {
  if (home_ != nullptr) home_->rewatch(slot_, EPOLLIN);
}

void link_listener::close() {
  if (home_ != nullptr) std::exchange(home_, nullptr)->unwatch(slot_);
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
}

void link_listener::on_io(uint32_t) {
  constexpr int accepts_per_event = 16;
  for (int i = 0; i < accepts_per_event && home_ != nullptr; ++i) {
    sockaddr_storage from{};
    const int fd = accept_outside_reserve(fd_, from, accepted_for::messaging);
    if (fd < 0) {
      if (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED) return;
      // The start could not open the port, and has reported that. epoll would signal it for ever.
      if (errno == EINVAL) return close();
      log::error("Temporary {} Accept Error({}), sleeping 1000ms", kind_, system_error_text(errno));
      return home_->rewatch(slot_, 0);
    }
    const int on = 1;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    on_accepted_({make_tcp_transport(fd), address_of(from)});
  }
}

} // namespace troupe::links
