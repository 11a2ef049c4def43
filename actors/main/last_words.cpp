#include "actors/main/last_words.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <string_view>
#include <tuple>

#include "actors/observe/logger.hpp"

namespace troupe {
namespace {

constexpr std::size_t least_spare_bytes = std::size_t{4} << 20;
/// Above all that glibc asks for and cannot do without.
constexpr std::size_t most_libc_bytes = 4096;

std::terminate_handler usual_end = nullptr;
std::atomic<bool> has_started{false};

[[noreturn]] void end_with_line(const char* what, const char* why) {
  static std::atomic_flag is_ending;
  bool is_said = false;
  if (is_ending.test_and_set()) {
    // The first thread logs and exits. It blocks if this one is the log's thread.
    ::sleep(1);
  } else {
    try {
      log::fatal("{}: {}", what, why);
      log::stop();
      is_said = true;
    } catch (...) { // the log needs memory too
    }
  }
  if (!is_said) std::fprintf(stderr, "nats-server: %s: %s\n", what, why);
  std::_Exit(1);
}

[[noreturn]] void on_uncaught() {
  const char* why = "the system gives no thread, memory or descriptor";
  const std::exception_ptr failure = std::current_exception();
  try {
    if (failure) std::rethrow_exception(failure);
  } catch (const std::bad_alloc& e) {
    if (has_started) end_with_line("Out of memory", e.what());
    why = e.what();
  } catch (const std::exception& e) {
    why = e.what();
  } catch (...) {
  }
  if (!has_started) end_with_line("Cannot start", why);
  usual_end();
  std::abort();
}

bool has_spare_memory() {
  void* const probe = ::mmap(nullptr, least_spare_bytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (probe == MAP_FAILED) return false;
  ::munmap(probe, least_spare_bytes);
  return true;
}

} // namespace

void install_terminate_handler() { usual_end = std::set_terminate(on_uncaught); }

void on_allocation_failure(std::size_t bytes) noexcept {
  if (has_started || bytes > most_libc_bytes) return;
  // The caller may hold any lock, also that of the log or of stderr.
  constexpr std::string_view line =
      "nats-server: cannot allocate memory: raise the limit of the address space\n";
  std::ignore = ::write(STDERR_FILENO, line.data(), line.size());
  std::_Exit(1);
}

void finish_startup() {
  if (!has_spare_memory())
    end_with_line("Cannot start", "cannot allocate memory: raise the limit of the address space");
  has_started = true;
}

} // namespace troupe
