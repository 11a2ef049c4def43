// The terminate handler: how the process ends after an uncaught exception in any thread.
#pragma once

#include <cstddef>

namespace troupe {

/// Installs the handler. It logs "Cannot start" and exits with 1.
void install_terminate_handler();

/// For malloc and calloc. Until `finish_startup`, exits with 1 if a small request has failed: glibc
/// would abort where it allocates a thread's variables or registers their destructors.
/// Commands never call `finish_startup`.
void on_allocation_failure(std::size_t bytes) noexcept;

/// Exits with 1 if less than 4 MiB can be mapped. Afterwards the handler exits with 1 only for
/// std::bad_alloc, and aborts for other exceptions.
void finish_startup();

} // namespace troupe
