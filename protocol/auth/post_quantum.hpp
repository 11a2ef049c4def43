// Post-quantum nkeys (ML-DSA, X-Wing): recognised so that they can be refused with the reason.
//
// Troupe cannot verify or make their signatures. Treating such a key as merely malformed would hide
// the cause, and skipping it would leave an Ed25519 key in force that its owner has replaced. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/auth/nkey.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// An ID is the hash of a public key; JWTs and subjects name a key by it.
enum class post_quantum_form : uint8_t { public_key, id, seed };

struct post_quantum_key {
  std::string_view algorithm; // "ML-DSA-44", "ML-DSA-65", "ML-DSA-87" or "X-Wing"
  nkey_role role = nkey_role::user;
  post_quantum_form form = post_quantum_form::public_key;
};

/// Nothing unless header, length and checksum are right.
std::optional<post_quantum_key> read_post_quantum_key(std::string_view text);

/// Whether `name` is the `alg` of a JWT with an ML-DSA signature. Case matters (RFC 9964).
bool is_ml_dsa(std::string_view name);

/// The reason and the remedy, as `unauthorized`. It never holds the key.
error post_quantum_refusal(std::string_view algorithm);

/// That refusal if `text` is a post-quantum key, ID or seed. Any other text passes.
result<void> check_not_post_quantum(std::string_view text);

/// Whether a reason holds that refusal, in whatever context callers have put it.
bool names_post_quantum_refusal(std::string_view why);

} // namespace troupe
