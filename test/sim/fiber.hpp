// A function on a stack of its own, which can stop in the middle and go on later, in one thread.
//
// Stacks are kept for later fibers, so a fiber costs no mapping. A switch costs one system call.
#pragma once

#include <ucontext.h>

#include <cstddef>
#include <functional>

namespace troupe::test {

class fiber {
public:
  /// `body` begins with the first `resume`. It must not throw, nor suspend within a handler.
  explicit fiber(std::function<void()> body);
  /// The locals of a body that has not returned are never destroyed.
  ~fiber();
  fiber(const fiber&) = delete;
  fiber& operator=(const fiber&) = delete;

  /// Returns when the body suspends or returns. Not from another fiber.
  void resume();
  /// From the body.
  void suspend();
  bool is_done() const { return is_done_; }
  /// nullptr on the thread's own stack.
  static fiber* current() { return current_; }

private:
  static void enter();

  static inline fiber* current_ = nullptr;
  std::function<void()> body_;
  void* stack_;
  ucontext_t own_{}, caller_{};
  const void* caller_stack_ = nullptr; // for the address sanitizer
  size_t caller_bytes_ = 0;
  bool is_done_ = false;
};

} // namespace troupe::test
