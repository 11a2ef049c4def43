// Finds the process of the server that a command names.
#pragma once

#include <sys/types.h>

#include <string>

#include "protocol/result.hpp"

namespace troupe {

/// Returns the process for a pid, a pid file, or an address at which a server of this machine
/// listens. An empty `target` means the only server. Connects to nothing, but may look up a name.
result<pid_t> find_process(const std::string& target);

} // namespace troupe
