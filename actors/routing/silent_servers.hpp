// The part of the failure detector's verdict that routing acts on: the servers that are connected,
// but have stopped serving.
//
// Immutable once it is shared; any thread.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include <memory>

#include "protocol/raft/silent_server.hpp"

namespace troupe::routing {

using silent_servers_ptr = std::shared_ptr<const raft::silent_servers>;

} // namespace troupe::routing

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::silent_servers_ptr)
