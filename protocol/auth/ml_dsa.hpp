// ML-DSA (FIPS 204) on raw bytes, by OpenSSL. Thread: any.
//
// The algorithm is fetched by name at run time, through functions that OpenSSL 3.0 has. So one
// binary runs with both, and has ML-DSA with 3.5 or newer.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <openssl/types.h>

#include "protocol/result.hpp"

namespace troupe {

/// The first call loads OpenSSL's providers, which costs memory: ask only for an ML-DSA key.
bool has_ml_dsa();

/// `algorithm` is "ML-DSA-44", "ML-DSA-65" or "ML-DSA-87". False also where OpenSSL lacks it.
bool verify_ml_dsa(std::string_view algorithm, std::string_view public_key,
                   std::string_view message, std::string_view signature, std::string_view context);

/// Copies share the private key, which OpenSSL wipes after the last.
class ml_dsa_pair {
public:
  /// From 32 bytes. Errors: `unavailable`.
  static result<ml_dsa_pair> from_raw_seed(std::string_view algorithm, std::string_view seed);

  const std::string& raw_public_key() const { return public_; }
  /// Throws if OpenSSL gets no memory or no randomness.
  std::string sign(std::string_view message, std::string_view context) const;

private:
  ml_dsa_pair() = default;

  std::shared_ptr<EVP_PKEY> key_;
  std::string public_;
};

} // namespace troupe
