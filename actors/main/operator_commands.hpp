// Runs the commands of config/subcommands.hpp.
#pragma once

#include <span>
#include <string>

namespace troupe {

/// Runs the command whose name `args` begin with, and returns its exit code.
int run_operator_command(std::span<const std::string> args);

} // namespace troupe
