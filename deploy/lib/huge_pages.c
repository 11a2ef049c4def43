// Preloaded into g++ by common.sh. The compiler takes most of its memory from mmap and not from
// malloc. This library asks for huge pages there, which saves a tenth of the compile time.
#define _GNU_SOURCE
#include <sys/mman.h>

void* mmap(void* at, size_t size, int protection, int flags, int fd, off_t offset) {
  void* const mapped = mmap64(at, size, protection, flags, fd, offset);
  if (mapped != MAP_FAILED && (flags & MAP_ANONYMOUS)) madvise(mapped, size, MADV_HUGEPAGE);
  return mapped;
}
