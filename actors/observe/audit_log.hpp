// The file behind `audit.hpp`. It rotates as the log does, but has its own queue and thread, so
// that neither traces nor a stuck log cost audit lines. The thread starts with the first file.
#pragma once

#include <functional>

#include "protocol/result.hpp"

namespace troupe::config {
struct server_options;
}

namespace troupe::observe {

/// Opens the file that the options name, if any. The returned function puts it in force.
/// For the start and for reloads, one at a time; not for reactors.
result<std::function<void()>> prepare_audit(const config::server_options& options);
/// Any thread; does not wait.
void reopen_audit();
/// Writes all that is queued or counted, and gives a pipe two seconds. Before `log::stop`.
void stop_audit();

} // namespace troupe::observe
