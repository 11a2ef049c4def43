// The keys that a token's claims name, as far as Troupe cannot use them. For jwt.cpp. Pure.
#pragma once

#include <simdjson.h>

#include "protocol/result.hpp"

namespace troupe {

/// Refuses post-quantum keys and IDs of the issuer, the subject and those who act for the subject,
/// and any `nats.public_key` but the subject itself: that field replaces the subject as signer.
/// IDs that only name others (imports, revocations) pass. Fields of a wrong type are the reader's.
result<void> check_claim_keys(const simdjson::dom::element& claims);

} // namespace troupe
