// Whether a client holds the private half of a key: it signs the nonce that INFO gave it.
//
// Pure but for `fresh_nonce`. Thread: any.
#pragma once

#include <string>
#include <string_view>

#include "config/options.hpp"

namespace troupe {

/// For the INFO of one connection; from the system's randomness.
std::string fresh_nonce();

struct login_request;

/// Whether the key signed the nonce, for this kind of connection. The signature is in base64, of
/// the url or the standard alphabet. False without a nonce or a signature.
bool signed_nonce(std::string_view public_key, const login_request& login);

/// Whether the key is listed, and of an allowed algorithm.
bool trusts_proxy(const config::server_options& options, const std::string& key);

/// Which of the trusted proxies' public keys signed the nonce for its client; empty: none of them.
std::string signing_proxy(const config::server_options& options, std::string_view signature,
                          std::string_view nonce);

} // namespace troupe
