// A disk that fails on request, preloaded into a server by test_disk_faults.py.
//
// A call fails while the folder TROUPE_DISK_FAULTS has a file of its name; that holds the errno.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>

namespace {

int wanted_error(const char* call) {
  char path[4096];
  std::snprintf(path, sizeof path, "%s/%s", std::getenv("TROUPE_DISK_FAULTS"), call);
  std::FILE* file = std::fopen(path, "re");
  if (file == nullptr) return 0;
  int number = 0;
  if (std::fscanf(file, "%d", &number) != 1) number = 0;
  std::fclose(file);
  return number;
}

template <class Result, class... Ts>
Result unless_faulty(const char* call, Ts... args) {
  errno = wanted_error(call);
  return errno != 0 ? -1 : reinterpret_cast<Result (*)(Ts...)>(::dlsym(RTLD_NEXT, call))(args...);
}

} // namespace

extern "C" {
int fdatasync(int fd) { return unless_faulty<int>("fdatasync", fd); }
int fsync(int fd) { return unless_faulty<int>("fsync", fd); }
ssize_t preadv(int fd, const iovec* pieces, int count, off_t at) {
  return unless_faulty<ssize_t>("preadv", fd, pieces, count, at);
}
ssize_t preadv2(int fd, const iovec* pieces, int count, off_t at, int flags) {
  return unless_faulty<ssize_t>("preadv2", fd, pieces, count, at, flags);
}
int fallocate(int fd, int mode, off_t at, off_t size) {
  struct stat about{};
  if (::fstat(fd, &about) == 0 && at + size <= about.st_size) return 0;
  return unless_faulty<int>("fallocate", fd, mode, at, size);
}
ssize_t pwritev(int fd, const iovec* pieces, int count, off_t at) {
  return unless_faulty<ssize_t>("pwritev", fd, pieces, count, at);
}
}
