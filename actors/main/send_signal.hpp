// `--signal`: finds the running server and signals it.
#pragma once

#include <sys/types.h>

#include <vector>

#include "config/cli.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// The processes that the request means: at least one.
result<std::vector<pid_t>> find_servers(const config::signal_request& request);

/// Errors name the processes found, or that there is none, as the Go server's do.
result<void> send_signal(const config::signal_request& request);

} // namespace troupe
