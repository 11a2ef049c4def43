// The server's end of `troupe cold check`, `claim`, `recover` and `drop`.
//
// A command waits for the cold store, the disk and the actors, so it has a thread of its own. One
// runs at a time. It ends soon after JetStream has stopped.
#pragma once

#include <string>
#include <string_view>

#include "actors/jetstream/manager/manager.hpp"

namespace troupe::jetstream {

/// Returns the text for the operator. `target` is a prefix, an object or `*`. Errors: `io_failed`
/// if a part may be done; after any other nothing has changed.
result<std::string> run_cold_command(const manager_parts& parts, const manager_handle& manager,
                                     const cold_handle& cold, std::string_view verb,
                                     const std::string& target);

} // namespace troupe::jetstream
