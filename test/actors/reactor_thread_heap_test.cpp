#include "actors/reactor/thread_heap.hpp"

#include <malloc.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "test/catch.hpp"

// A sanitizer has an allocator of its own.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST_CASE("thread heap: the free top of another arena goes back to the system", "[reactor]") {
  using troupe::thread_heap;
  ::mallopt(M_TRIM_THRESHOLD, thread_heap::trim_threshold);
  std::optional<thread_heap> heap;
  std::thread([&] {
    heap.emplace();
    const std::vector<std::string> blocks(200, std::string(60'000, 'x'));
  }).join();
  const size_t before = ::mallinfo2().arena;
  thread_heap::trim_all();
  CHECK(::mallinfo2().arena + 10'000'000 < before);
}
#endif
