// `troupe store check`, `dump` and `import`; the work is in storage/tools.
#pragma once

#include "config/subcommands.hpp"

namespace troupe {

/// Runs the command, prints its results and errors, and returns its exit code.
int run_store_command(const config::operator_command& command);

} // namespace troupe
