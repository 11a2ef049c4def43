// Chooses the result of `own_release` in a program of unit tests.
#pragma once

#include <utility>

#include "protocol/release.hpp"

namespace troupe::test {

/// For this thread, while it exists.
class running_release {
public:
  static inline constinit thread_local const release_info* current = &built_release;

  explicit running_release(const release_info& which) : before_(std::exchange(current, &which)) {}
  ~running_release() { current = before_; }
  running_release(const running_release&) = delete;
  running_release& operator=(const running_release&) = delete;

private:
  const release_info* before_;
};

} // namespace troupe::test
