// Names the calling thread for `top -H`, perf and debuggers.
#pragma once

#include <sys/prctl.h>

namespace troupe::observe {

/// The system keeps 15 bytes. Threads that it starts inherit the name.
inline void name_this_thread(const char* name) { prctl(PR_SET_NAME, name); }

} // namespace troupe::observe
