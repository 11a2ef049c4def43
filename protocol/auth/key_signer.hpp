// Signatures by nkeys of any algorithm. Thread: any.
//
// An ML-DSA signature holds only under the context that it was made with, so the signature of a
// nonce serves one kind of login. JWTs have the empty context. Ed25519 ignores it.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "protocol/auth/algorithms.hpp"
#include "protocol/auth/ml_dsa.hpp"
#include "protocol/auth/nkey.hpp"

namespace troupe {

inline constexpr std::string_view client_nonce_context = "NATS client auth nonce v1";
inline constexpr std::string_view leaf_nonce_context = "NATS leaf auth nonce v1";
inline constexpr std::string_view proxy_nonce_context = "NATS proxy auth nonce v1";

class key_signer {
public:
  key_signer(const nkey_pair& pair); // NOLINT(google-explicit-constructor): a pair is a signer
  /// Errors of both: `post_quantum_refusal`; `malformed` for a text that is no seed of a signer.
  static result<key_signer> generate(nkey_role role, signature_algorithm algorithm);
  static result<key_signer> from_seed(std::string_view seed_text);

  const std::string& public_key() const { return public_key_; }
  const std::string& id() const { return id_; }
  signature_algorithm algorithm() const { return algorithm_of_key(id_); }
  /// Raw bytes. Throws as `ml_dsa_pair::sign` does.
  std::string sign(std::string_view message, std::string_view context) const;

private:
  key_signer(const ml_dsa_pair& pair, std::string text);
  /// Wipes the seed.
  static result<key_signer> from_ml_dsa_seed(nkey_role role, std::string_view algorithm,
                                             std::string& seed);

  std::variant<nkey_pair, ml_dsa_pair> pair_;
  std::string public_key_, id_;
};

/// `public_key` is the text of a whole ML-DSA key; `signature` is raw bytes.
bool verify_ml_dsa_nkey(std::string_view public_key, std::string_view message,
                        std::string_view signature, std::string_view context);

} // namespace troupe
