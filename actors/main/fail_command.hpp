// The server's end of `troupe fail`. Runs on the thread of the command sockets.
#pragma once

#include <functional>
#include <string>

#include "protocol/result.hpp"

namespace troupe {

/// `argument`: the kind, a NUL and the name. `fail_monitor` returns false if there is no monitor.
result<std::string> answer_fail(const std::string& argument,
                                const std::function<bool()>& fail_monitor);

} // namespace troupe
