// The algorithms that a configuration implies for the server's own keys, as in nats-server. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "config/options.hpp"
#include "protocol/auth/algorithms.hpp"

namespace troupe::config {

/// That of the first allowed ML-DSA operator, else the smallest that is allowed, if any is.
std::optional<signature_algorithm> preferred_ml_dsa(const server_options& options);

/// ML-DSA with such an operator or where Ed25519 is not allowed; else Ed25519.
signature_algorithm server_key_algorithm(const server_options& options);

/// `key_algorithms` of /varz: those of the server's key and of all operator keys.
algorithm_list key_algorithms_in_use(const server_options& options, std::string_view server_id);

} // namespace troupe::config
