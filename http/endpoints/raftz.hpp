// /raftz: this node's members of the Raft groups of one account. Pure.
#pragma once

#include <string>

#include "actors/observe/jetstream_snapshot.hpp"
#include "protocol/monitor/page_options.hpp"
#include "protocol/result.hpp"

namespace troupe::http {

/// `not_found` outside of a JetStream cluster. `all` may be nullptr.
result<std::string> render_raftz(const raftz_options& options,
                                 const observe::jetstream_snapshot* all);

} // namespace troupe::http
