#include "protocol/auth/ml_dsa.hpp"

#include <array>
#include <stdexcept>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>

namespace troupe {
namespace {

struct evp_deleter {
  void operator()(EVP_PKEY* x) const { EVP_PKEY_free(x); }
  void operator()(EVP_PKEY_CTX* x) const { EVP_PKEY_CTX_free(x); }
  void operator()(EVP_MD_CTX* x) const { EVP_MD_CTX_free(x); }
  void operator()(EVP_SIGNATURE* x) const { EVP_SIGNATURE_free(x); }
};
template <class T>
using evp_ptr = std::unique_ptr<T, evp_deleter>;

/// TLS on the same thread would take an error that stays in OpenSSL's queue for its own.
struct evp_error_scope {
  evp_error_scope() { ERR_set_mark(); }
  ~evp_error_scope() { ERR_pop_to_mark(); }
};

const unsigned char* evp_input(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* evp_output(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

/// A list of one parameter, or of none for an empty value. OpenSSL only reads the bytes.
std::array<OSSL_PARAM, 2> evp_parameter(const char* name, std::string_view bytes) {
  std::array<OSSL_PARAM, 2> list{OSSL_PARAM_construct_end(), OSSL_PARAM_construct_end()};
  if (!bytes.empty())
    list[0] =
        OSSL_PARAM_construct_octet_string(name, const_cast<char*>(bytes.data()), bytes.size());
  return list;
}

} // namespace

bool has_ml_dsa() {
  static const bool is_there = [] {
    const evp_error_scope errors;
    return evp_ptr<EVP_SIGNATURE>(EVP_SIGNATURE_fetch(nullptr, "ML-DSA-44", nullptr)) != nullptr;
  }();
  return is_there;
}

bool verify_ml_dsa(std::string_view algorithm, std::string_view public_key,
                   std::string_view message, std::string_view signature, std::string_view context) {
  const evp_error_scope errors;
  const std::string name(algorithm);
  const evp_ptr<EVP_PKEY> key(EVP_PKEY_new_raw_public_key_ex(
      nullptr, name.c_str(), nullptr, evp_input(public_key), public_key.size()));
  const evp_ptr<EVP_MD_CTX> state(EVP_MD_CTX_new());
  const auto parameters = evp_parameter("context-string", context);
  if (!key || !state) return false;
  const int begun = EVP_DigestVerifyInit_ex(state.get(), nullptr, nullptr, nullptr, nullptr,
                                            key.get(), parameters.data());
  return begun == 1
         && EVP_DigestVerify(state.get(), evp_input(signature), signature.size(),
                             evp_input(message), message.size())
                == 1;
}

result<ml_dsa_pair> ml_dsa_pair::from_raw_seed(std::string_view algorithm, std::string_view seed) {
  const evp_error_scope errors;
  const std::string name(algorithm);
  const error failed{errc::unavailable,
                     "OpenSSL cannot make an " + name + " key: check its providers"};
  const evp_ptr<EVP_PKEY_CTX> maker(EVP_PKEY_CTX_new_from_name(nullptr, name.c_str(), nullptr));
  const auto parameters = evp_parameter("seed", seed);
  EVP_PKEY* key = nullptr;
  if (!maker || seed.empty() || EVP_PKEY_keygen_init(maker.get()) != 1
      || EVP_PKEY_CTX_set_params(maker.get(), parameters.data()) != 1
      || EVP_PKEY_generate(maker.get(), &key) != 1)
    return failed;
  ml_dsa_pair pair;
  pair.key_.reset(key, EVP_PKEY_free);
  size_t size = 0;
  if (EVP_PKEY_get_raw_public_key(key, nullptr, &size) != 1) return failed;
  pair.public_.resize(size);
  if (EVP_PKEY_get_raw_public_key(key, evp_output(pair.public_), &size) != 1) return failed;
  return pair;
}

std::string ml_dsa_pair::sign(std::string_view message, std::string_view context) const {
  const evp_error_scope errors;
  const evp_ptr<EVP_MD_CTX> state(EVP_MD_CTX_new());
  const auto parameters = evp_parameter("context-string", context);
  auto size = static_cast<size_t>(EVP_PKEY_get_size(key_.get()));
  std::string signature(size, '\0');
  if (!state
      || EVP_DigestSignInit_ex(state.get(), nullptr, nullptr, nullptr, nullptr, key_.get(),
                               parameters.data())
             != 1
      || EVP_DigestSign(state.get(), evp_output(signature), &size, evp_input(message),
                        message.size())
             != 1)
    throw std::runtime_error("OpenSSL cannot make an ML-DSA signature");
  signature.resize(size);
  return signature;
}

} // namespace troupe
