// The signature algorithms of JWTs and nkeys, and the list `allowed_algorithms`. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

inline constexpr std::string_view nkey_algorithm = "ed25519-nkey";
inline constexpr std::string_view legacy_algorithm = "ed25519";

/// In the order of /varz. `legacy` is Ed25519 in a token of version 1, or under the name "ed25519".
enum class signature_algorithm : uint8_t { ml_dsa_44, ml_dsa_65, ml_dsa_87, ed25519, legacy };

constexpr bool is_ml_dsa(signature_algorithm algorithm) {
  return algorithm < signature_algorithm::ed25519;
}

/// Empty allows all. A loaded list with "ed25519" has "ed25519-nkey" too.
using algorithm_list = std::vector<std::string>;

/// As JWTs spell it.
std::string_view algorithm_name(signature_algorithm algorithm);
/// Only the names of Ed25519 may come in any case (RFC 9964).
std::optional<signature_algorithm> find_algorithm(std::string_view name);
bool names_ml_dsa(std::string_view name);

/// Of a public key or an ID, by its prefix alone. `ed25519` for any other text.
signature_algorithm algorithm_of_key(std::string_view key);

bool allows_algorithm(const algorithm_list& allowed, signature_algorithm algorithm);
/// For a JWT, and for a public key or an ID. Errors: `unauthorized`.
result<void> check_algorithm(const algorithm_list& allowed, signature_algorithm algorithm);
result<void> check_key_allowed(const algorithm_list& allowed, std::string_view key);

} // namespace troupe
