// `troupe store check | dump | import`.
#pragma once

#include <span>
#include <string>

namespace troupe {

/// `args`: those behind "store". Returns the exit code: 1 after damage or an error, 2 for wrong
/// use.
int run_store_command(std::span<const std::string> args);

} // namespace troupe
