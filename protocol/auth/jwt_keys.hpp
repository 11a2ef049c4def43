// The keys that a token's claims name, and the rules between them. For jwt.cpp. Pure.
#pragma once

#include <simdjson.h>

#include "protocol/auth/claims.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// Refuses unsupported keys and IDs of the issuer, the subject and those who act for the subject,
/// and an Ed25519 `nats.public_key` that is not the subject. Gives whether any of them is of
/// ML-DSA. IDs that only name others (imports, revocations) pass. Fields of a wrong type are the
/// reader's.
result<bool> check_claim_keys(const simdjson::dom::element& claims);

/// Checks that the ML-DSA keys of claims fit their subject and their issuer, and files them under
/// their IDs. Errors: `unauthorized`.
result<void> bind_ml_dsa_keys(any_claims& claims);

} // namespace troupe
