// `troupe reload`, `troupe cluster`, `troupe mqtt`, `troupe status` and `troupe top`.
#pragma once

#include <optional>
#include <span>
#include <string>

namespace troupe {

/// The exit code; nothing if `args` begin with none of these commands.
std::optional<int> run_operator_command(std::span<const std::string> args);

} // namespace troupe
