#include "actors/auth/signature.hpp"

#include <sodium.h>

#include <algorithm>
#include <optional>
#include <string>

#include "actors/auth/auth_core.hpp"
#include "actors/auth/secret_check.hpp"
#include "protocol/auth/key_signer.hpp"

namespace troupe {

namespace {

std::optional<std::string> decode_signature(std::string_view text, size_t longest) {
  if (text.size() > longest) return {};
  // libsodium takes some bytes above 0x7f for digits.
  for (const char c : text)
    if (static_cast<unsigned char>(c) > 0x7f) return {};
  for (int variant : {sodium_base64_VARIANT_URLSAFE_NO_PADDING, sodium_base64_VARIANT_ORIGINAL}) {
    std::string raw(text.size(), '\0');
    size_t n = 0;
    if (sodium_base642bin(reinterpret_cast<unsigned char*>(raw.data()), raw.size(), text.data(),
                          text.size(), nullptr, &n, nullptr, variant) == 0) {
      raw.resize(n);
      return raw;
    }
  }
  return {};
}

bool verify_nonce(std::string_view public_key, std::string_view signature, std::string_view nonce,
                  std::string_view context) {
  constexpr size_t longest_ed25519 = 512, longest_ml_dsa = 6172;
  if (nonce.empty() || signature.empty()) return false;
  const bool post_quantum = is_ml_dsa(algorithm_of_key(public_key));
  const auto sig = decode_signature(signature, post_quantum ? longest_ml_dsa : longest_ed25519);
  if (!sig) return false;
  if (post_quantum) {
    ++effort_of_this_thread().signatures;
    return verify_ml_dsa_nkey(public_key, nonce, *sig, context);
  }
  const auto key = decode_public_nkey(public_key);
  if (!key || sig->size() != nkey_signature_bytes) return false;
  ++effort_of_this_thread().signatures;
  return verify_nkey(key->key, nonce,
                     {reinterpret_cast<const uint8_t*>(sig->data()), sig->size()});
}

} // namespace

std::string fresh_nonce() {
  constexpr size_t nonce_bytes = 11;
  unsigned char raw[nonce_bytes];
  randombytes_buf(raw, sizeof raw);
  char text[sodium_base64_ENCODED_LEN(nonce_bytes, sodium_base64_VARIANT_URLSAFE_NO_PADDING)];
  return sodium_bin2base64(text, sizeof text, raw, sizeof raw,
                           sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

bool signed_nonce(std::string_view public_key, const login_request& login) {
  const bool is_leaf = login.connection_type.starts_with("LEAFNODE");
  return verify_nonce(public_key, login.who.sig, login.nonce,
                      is_leaf ? leaf_nonce_context : client_nonce_context);
}

bool trusts_proxy(const config::server_options& options, const std::string& key) {
  return allows_algorithm(options.allowed_algorithms, algorithm_of_key(key))
         && std::ranges::count(options.trusted_proxies, key) > 0;
}

std::string signing_proxy(const config::server_options& options, std::string_view signature,
                          std::string_view nonce) {
  for (const std::string& key : options.trusted_proxies)
    if (verify_nonce(key, signature, nonce, proxy_nonce_context) && trusts_proxy(options, key))
      return key;
  return {};
}

} // namespace troupe
