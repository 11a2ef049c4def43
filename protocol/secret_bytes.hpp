// A string for keys: it overwrites all memory that it frees, also when it grows.
//
// Up to 15 bytes lie in the object itself and are not overwritten. No key is that short.
#pragma once

#include <cstddef>
#include <cstring>
#include <memory>
#include <string>

namespace troupe {

template <class T>
struct wiping_allocator {
  using value_type = T;

  T* allocate(size_t count) { return std::allocator<T>{}.allocate(count); }
  void deallocate(T* memory, size_t count) {
    ::explicit_bzero(memory, count * sizeof(T));
    std::allocator<T>{}.deallocate(memory, count);
  }
  bool operator==(const wiping_allocator&) const = default;
};

using secret_bytes = std::basic_string<char, std::char_traits<char>, wiping_allocator<char>>;

} // namespace troupe
