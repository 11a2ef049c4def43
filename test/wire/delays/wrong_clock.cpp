// Preloaded into a server: its system clock is ahead by the seconds in the file
// TROUPE_CLOCK_AHEAD, a native 64-bit number that a test may overwrite at any time.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

const volatile std::int64_t* seconds_ahead = nullptr;

[[gnu::constructor]] void map_offset() {
  const char* path = std::getenv("TROUPE_CLOCK_AHEAD");
  const int file = path != nullptr ? ::open(path, O_RDONLY | O_CLOEXEC) : -1;
  void* mapped = ::mmap(nullptr, sizeof(std::int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) std::abort();
  seconds_ahead = static_cast<std::int64_t*>(mapped);
  ::close(file);
}

} // namespace

extern "C" int clock_gettime(clockid_t which, timespec* now) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, which, now));
  if (which == CLOCK_REALTIME && seconds_ahead != nullptr) now->tv_sec += *seconds_ahead;
  return result;
}
