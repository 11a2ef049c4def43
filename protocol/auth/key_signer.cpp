#include "protocol/auth/key_signer.hpp"

#include <utility>

#include <sodium.h>

#include "protocol/auth/post_quantum.hpp"

namespace troupe {

key_signer::key_signer(const nkey_pair& pair)
    : pair_(pair), public_key_(pair.public_key()), id_(public_key_) {}

key_signer::key_signer(const ml_dsa_pair& pair, std::string text)
    : pair_(pair), public_key_(std::move(text)), id_(nkey_id(public_key_)) {}

result<key_signer> key_signer::from_ml_dsa_seed(nkey_role role, std::string_view algorithm,
                                                std::string& seed) {
  const auto pair = ml_dsa_pair::from_raw_seed(algorithm, seed);
  sodium_memzero(seed.data(), seed.size());
  if (!pair) return has_ml_dsa() ? pair.error() : post_quantum_refusal(algorithm);
  return key_signer(*pair, encode_post_quantum_key(algorithm, role, pair->raw_public_key()));
}

result<key_signer> key_signer::generate(nkey_role role, signature_algorithm algorithm) {
  if (!is_ml_dsa(algorithm)) return key_signer(nkey_pair::generate(role));
  std::string seed(nkey_bytes, '\0');
  randombytes_buf(seed.data(), seed.size());
  return from_ml_dsa_seed(role, algorithm_name(algorithm), seed);
}

result<key_signer> key_signer::from_seed(std::string_view seed_text) {
  std::string seed;
  const auto key = read_post_quantum_key(seed_text, &seed);
  if (key && key->form == post_quantum_form::seed && names_ml_dsa(key->algorithm))
    return from_ml_dsa_seed(key->role, key->algorithm, seed);
  sodium_memzero(seed.data(), seed.size());
  const auto pair = nkey_pair::from_seed(seed_text);
  if (!pair) return pair.error();
  return key_signer(*pair);
}

std::string key_signer::sign(std::string_view message, std::string_view context) const {
  if (const auto* pair = std::get_if<ml_dsa_pair>(&pair_)) return pair->sign(message, context);
  const nkey_signature signature = std::get<nkey_pair>(pair_).sign(message);
  return std::string(signature.begin(), signature.end());
}

bool verify_ml_dsa_nkey(std::string_view public_key, std::string_view message,
                        std::string_view signature, std::string_view context) {
  if (!is_ml_dsa(algorithm_of_key(public_key))) return false;
  std::string raw;
  const auto key = read_post_quantum_key(public_key, &raw);
  return key && key->form == post_quantum_form::public_key
         && verify_ml_dsa(key->algorithm, raw, message, signature, context);
}

} // namespace troupe
