#include "protocol/peer/gateway_reply.hpp"

#include "protocol/subject/account_functions.hpp"

namespace troupe {

std::string gateway_hash(std::string_view name) { return account_hash(name).substr(0, 6); }

} // namespace troupe
