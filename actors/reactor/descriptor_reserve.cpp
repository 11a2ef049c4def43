#include "actors/reactor/descriptor_reserve.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

namespace troupe {
namespace {

std::atomic<size_t> descriptors_in_reserve{0};

size_t descriptor_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

/// An operator may lower the limit of a running process.
size_t reserve_within(size_t limit, size_t wanted) { return std::min(wanted, limit / 4); }

bool next_descriptor_is_reserved(int listener, accepted_for use) {
  if (descriptors_in_reserve == 0) return false;
  const size_t limit = descriptor_limit();
  size_t reserve = reserve_within(limit, descriptors_in_reserve);
  if (use == accepted_for::monitoring) reserve -= reserve / 8;
  const int next = ::fcntl(listener, F_DUPFD_CLOEXEC, 0);
  if (next < 0) return true;
  ::close(next);
  return static_cast<size_t>(next) + reserve >= limit;
}

} // namespace

descriptor_reserve::descriptor_reserve(size_t wanted)
    : size_(reserve_within(descriptor_limit(), wanted)) {
  descriptors_in_reserve += size_;
}

descriptor_reserve::~descriptor_reserve() { descriptors_in_reserve -= size_; }

size_t reserved_descriptors() { return reserve_within(descriptor_limit(), descriptors_in_reserve); }

int accept_outside_reserve(int listener, sockaddr_storage& from, accepted_for use) {
  if (next_descriptor_is_reserved(listener, use)) {
    pollfd waiting{listener, POLLIN, 0};
    errno = ::poll(&waiting, 1, 0) > 0 ? EMFILE : EAGAIN;
    return -1;
  }
  socklen_t bytes = sizeof from;
  return ::accept4(listener, reinterpret_cast<sockaddr*>(&from), &bytes,
                   SOCK_NONBLOCK | SOCK_CLOEXEC);
}

} // namespace troupe
