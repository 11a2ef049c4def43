#include "test/sim/fiber.hpp"

#include <sys/mman.h>

#include <new>
#include <utility>
#include <vector>

// Null unless the address sanitizer is linked, which has to know the stack in use.
// NOLINTBEGIN(clang-diagnostic-reserved-identifier)
extern "C" [[gnu::weak]] void __sanitizer_start_switch_fiber(void**, const void*, size_t);
extern "C" [[gnu::weak]] void __sanitizer_finish_switch_fiber(void*, const void**, size_t*);
// NOLINTEND(clang-diagnostic-reserved-identifier)

namespace troupe::test {
namespace {

constexpr size_t stack_bytes = size_t{1} << 20, guard_bytes = size_t{64} << 10;

std::vector<void*> spare_stacks;

void* take_stack() {
  if (!spare_stacks.empty()) {
    void* const stack = spare_stacks.back();
    spare_stacks.pop_back();
    return stack;
  }
  void* const stack = ::mmap(nullptr, stack_bytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (stack == MAP_FAILED || ::mprotect(stack, guard_bytes, PROT_NONE) != 0) throw std::bad_alloc();
  return stack;
}

void before_switch(void** saved, const void* to, size_t bytes) {
  if (__sanitizer_start_switch_fiber != nullptr) __sanitizer_start_switch_fiber(saved, to, bytes);
}

void after_switch(void* saved, const void** from, size_t* bytes) {
  if (__sanitizer_finish_switch_fiber != nullptr)
    __sanitizer_finish_switch_fiber(saved, from, bytes);
}

} // namespace

fiber::fiber(std::function<void()> body) : body_(std::move(body)), stack_(take_stack()) {
  ::getcontext(&own_);
  own_.uc_stack.ss_sp = stack_;
  own_.uc_stack.ss_size = stack_bytes;
  own_.uc_link = &caller_;
  ::makecontext(&own_, enter, 0);
}

fiber::~fiber() {
  if (is_done_) spare_stacks.push_back(stack_);
}

void fiber::enter() {
  fiber& self = *current_;
  after_switch(nullptr, &self.caller_stack_, &self.caller_bytes_);
  self.body_();
  self.is_done_ = true;
  before_switch(nullptr, self.caller_stack_, self.caller_bytes_);
}

void fiber::resume() {
  void* saved = nullptr;
  current_ = this;
  before_switch(&saved, stack_, stack_bytes);
  ::swapcontext(&caller_, &own_);
  after_switch(saved, nullptr, nullptr);
  current_ = nullptr;
}

void fiber::suspend() {
  void* saved = nullptr;
  before_switch(&saved, caller_stack_, caller_bytes_);
  ::swapcontext(&own_, &caller_);
  after_switch(saved, &caller_stack_, &caller_bytes_);
}

} // namespace troupe::test
