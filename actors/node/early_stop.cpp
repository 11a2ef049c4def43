#include "actors/node/early_stop.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>
#include <utility>

namespace troupe {

early_stop::early_stop(std::stop_source stops) : stops_(std::move(stops)) {
  sigset_t ending;
  sigemptyset(&ending);
  for (const int signal : {SIGINT, SIGTERM, SIGUSR2})
    sigaddset(&ending, signal);
  signals_ = ::signalfd(-1, &ending, SFD_NONBLOCK | SFD_CLOEXEC);
  over_ = ::eventfd(0, EFD_CLOEXEC);
  if (signals_ < 0 || over_ < 0) return;
  try {
    thread_ = std::thread([this] { watch(); });
  } catch (const std::system_error&) {
    // It goes without.
  }
}

early_stop::~early_stop() {
  if (thread_.joinable()) {
    ::eventfd_write(over_, 1);
    thread_.join();
  }
  for (const int fd : {signals_, over_})
    if (fd >= 0) ::close(fd);
}

void early_stop::watch() {
  std::array<pollfd, 2> seen{{{signals_, POLLIN, 0}, {over_, POLLIN, 0}}};
  while (::poll(seen.data(), seen.size(), -1) < 0 && errno == EINTR) {
  }
  if (seen[0].revents != 0) stops_.request_stop();
}

} // namespace troupe
