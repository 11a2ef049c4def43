// The terminate handler: how the process ends after an uncaught exception in any thread.
#pragma once

namespace troupe {

/// Installs the handler. It logs "Cannot start" and exits with 1.
void install_terminate_handler();

/// Exits with 1 if less than 4 MiB can be mapped. Afterwards the handler exits with 1 only for
/// std::bad_alloc, and aborts for other exceptions.
void finish_startup();

} // namespace troupe
