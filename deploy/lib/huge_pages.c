// Preloaded into g++ by common.sh. The compiler maps the gigabytes for its trees itself, past
// malloc; where huge pages have to be asked for, this asks, which saves a tenth of its time.
#define _GNU_SOURCE
#include <sys/mman.h>

void* mmap(void* at, size_t size, int protection, int flags, int fd, off_t offset) {
  void* const mapped = mmap64(at, size, protection, flags, fd, offset);
  if (mapped != MAP_FAILED && (flags & MAP_ANONYMOUS)) madvise(mapped, size, MADV_HUGEPAGE);
  return mapped;
}
