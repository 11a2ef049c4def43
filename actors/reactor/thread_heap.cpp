#include "actors/reactor/thread_heap.hpp"

#include <malloc.h>

#include <cstddef>
#include <cstdlib>
#include <mutex>
#include <vector>

namespace troupe {
namespace {

/// Too large for the thread's cache, which may hold blocks of other arenas.
constexpr size_t resting_block_bytes = 2048;
/// glibc looks at the top when 64 KiB become free.
constexpr size_t grown_block_bytes = size_t{96} * 1024;

std::mutex thread_heaps_mutex;
std::vector<thread_heap*> thread_heaps;

} // namespace

thread_heap::thread_heap() : block_(std::malloc(resting_block_bytes)) {
  const std::scoped_lock lock(thread_heaps_mutex);
  thread_heaps.push_back(this);
}

thread_heap::~thread_heap() {
  const std::scoped_lock lock(thread_heaps_mutex);
  std::erase(thread_heaps, this);
  std::free(block_);
}

void thread_heap::shrink_top() {
  for (const size_t bytes : {grown_block_bytes, resting_block_bytes})
    if (void* const resized = std::realloc(block_, bytes)) block_ = resized;
}

void thread_heap::trim_all() {
  ::malloc_trim(0);
  const std::scoped_lock lock(thread_heaps_mutex);
  ::mallopt(M_TRIM_THRESHOLD, 0);
  for (thread_heap* const heap : thread_heaps)
    heap->shrink_top();
  ::mallopt(M_TRIM_THRESHOLD, trim_threshold);
}

} // namespace troupe
