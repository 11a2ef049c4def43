// The texts of post-quantum nkeys: ML-DSA, which works where OpenSSL has it, and X-Wing.
//
// A key that cannot be used is refused with the reason. Treating it as merely malformed would hide
// the cause, and skipping it would leave an Ed25519 key in force that its owner has replaced. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/auth/algorithms.hpp"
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

inline constexpr size_t post_quantum_seed_chars = 61;

/// Nothing unless header, length and checksum are right. `raw` gets the bytes between header and
/// checksum; the caller wipes those of a seed.
std::optional<post_quantum_key> read_post_quantum_key(std::string_view text,
                                                      std::string* raw = nullptr);
/// The text of a public key. Empty for an unknown algorithm.
std::string encode_post_quantum_key(std::string_view algorithm, nkey_role role,
                                    std::string_view raw);

/// The role of an ML-DSA text of that form. Nothing for other texts, and where OpenSSL lacks
/// ML-DSA.
std::optional<nkey_role> ml_dsa_role(std::string_view text, post_quantum_form form);

/// The ID of a post-quantum public key. Any other text, such as an Ed25519 key, is its own ID.
std::string nkey_id(std::string_view key);

/// The reason and the remedy, as `unauthorized`. It never holds the key.
error post_quantum_refusal(std::string_view algorithm);

/// That refusal if `text` is a key, ID or seed that cannot be used here. Any other text passes.
result<void> check_key_supported(std::string_view text);

/// Whether a reason holds that refusal, in whatever context callers have put it.
bool names_post_quantum_refusal(std::string_view why);

} // namespace troupe
