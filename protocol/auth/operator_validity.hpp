// The period in which an operator's JWT is valid. Pure; times are seconds since 1970.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "protocol/auth/claims.hpp"

namespace troupe {

/// The claims of those tokens that are operator JWTs with a good signature.
std::vector<operator_claims> decode_operator_jwts(const std::vector<std::string>& tokens);

/// Why the operator is not valid now, in nats-server's words; empty if it is valid.
std::string operator_time_fault(const claims_data& of, int64_t now_s);

/// RFC 3339 in UTC. Times outside of 1970 to 2262 show as the nearer of those ends.
std::string claim_time_text(int64_t unix_s);

} // namespace troupe
