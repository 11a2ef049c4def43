// The signature algorithms that `allowed_algorithms` may name, and what such a list excludes.
//
// An empty list allows all. A loaded list always allows "ed25519-nkey", since Troupe has no other
// keys; so it decides only about legacy tokens: of version 1, or with "ed25519" in the header.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

inline constexpr std::string_view nkey_algorithm = "ed25519-nkey";
inline constexpr std::string_view legacy_algorithm = "ed25519";

using algorithm_list = std::vector<std::string>;

/// The name as JWTs spell it; nothing if it is none. Only those of Ed25519 may come in any case.
std::optional<std::string> canonical_algorithm(std::string_view name);

/// Whether the list allows a token that is legacy, or one that is not. Errors: `unauthorized`.
result<void> check_algorithm(const algorithm_list& allowed, bool is_legacy);

} // namespace troupe
