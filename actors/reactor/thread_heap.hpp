// Returns free memory to the system, also that at the top of a thread's arena.
//
// malloc_trim leaves those tops alone. glibc shrinks one only when a large block of that arena is
// freed, and only beyond M_TRIM_THRESHOLD, so each arena could keep that much for ever.
#pragma once

namespace troupe {

/// While it lives, `trim_all` covers the arena of the thread that has constructed it.
class thread_heap {
public:
  /// The process's M_TRIM_THRESHOLD.
  static constexpr int trim_threshold = 16 * 1024 * 1024;

  thread_heap();
  ~thread_heap();
  thread_heap(const thread_heap&) = delete;
  thread_heap& operator=(const thread_heap&) = delete;

  /// From any thread. Walks the whole heap.
  static void trim_all();

private:
  void shrink_top();

  void* block_; // in that arena, where realloc keeps it
};

} // namespace troupe
