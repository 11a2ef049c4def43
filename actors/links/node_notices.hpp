// Messages from the node to the actors of both routes and gateways.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

namespace troupe::links {

struct accounts_changed {};
/// The node takes no more clients and will end: the other servers send theirs elsewhere.
struct lame_duck_begins {};

} // namespace troupe::links

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::accounts_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::links::lame_duck_begins)
