// Both ends of `troupe migrate`. The work runs in the server; the command starts it, and prints its
// journal until the end.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "config/subcommands.hpp"
#include "protocol/result.hpp"

namespace troupe {

class node;

/// The exit code, or why the server could not be asked.
result<int> run_migrate(const config::operator_command& command, pid_t server);

/// In the server.
result<std::string> answer_migrate(const node& server, const std::string& argument);
/// See `command_listener::command::audited`.
std::optional<std::string> audited_migrate(const std::string& argument);

} // namespace troupe
