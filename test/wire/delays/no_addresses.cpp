// Preloaded: getifaddrs(3) fails as it does where a service may not open a netlink socket.
#include <ifaddrs.h>

#include <cerrno>

extern "C" int getifaddrs(ifaddrs**) noexcept {
  errno = EAFNOSUPPORT;
  return -1;
}
