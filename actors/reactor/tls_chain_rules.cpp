#include "actors/reactor/tls_chain_rules.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <cstdint>
#include <memory>
#include <new>

namespace troupe {
namespace {

bool allows_its_use(X509_STORE_CTX* check, X509* cert) {
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const bool is_of_server = ssl != nullptr && SSL_is_server(ssl) == 0;
  const std::uint32_t wanted = XKU_ANYEKU | (is_of_server ? XKU_SSL_SERVER : XKU_SSL_CLIENT);
  // OpenSSL's check of the purpose also refuses an authority that only a Netscape type makes one.
  constexpr int by_netscape_type = 5;
  if (X509_STORE_CTX_get_error_depth(check) > 0 && X509_check_ca(cert) == by_netscape_type)
    return false;
  // The result has all bits without the extension, and none if an extension is malformed.
  return (X509_get_extended_key_usage(cert) & wanted) != 0;
}

/// OpenSSL takes a certificate that has its authority's name and no key ids for a self-signed one,
/// and ends the chain there. Its checks of signatures, dates and constraints follow this callback,
/// and cover the added authority.
bool add_authority_of_equal_name(X509_STORE_CTX* check, X509* cert) {
  STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check);
  X509* issuer = nullptr;
  if (sk_X509_num(chain) != 1 || X509_STORE_CTX_get1_issuer(&issuer, check, cert) != 1)
    return false;
  if (X509_verify(cert, X509_get0_pubkey(issuer)) == 1 && sk_X509_push(chain, issuer) > 0)
    return true;
  X509_free(issuer);
  return false;
}

X509_STORE_CTX_check_issued_fn check_issued_of_openssl() {
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> plain(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  if (!plain || X509_STORE_CTX_init(plain.get(), nullptr, nullptr, nullptr) != 1)
    throw std::bad_alloc();
  return X509_STORE_CTX_get_check_issued(plain.get());
}

/// The first call may throw; `judge_chains_as_go` makes it.
X509_STORE_CTX_check_issued_fn usual_check_issued() {
  static const X509_STORE_CTX_check_issued_fn usual = check_issued_of_openssl();
  return usual;
}

bool is_sent_by_peer(X509_STORE_CTX* check, const X509* cert) {
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(check);
  for (int i = 0; i < sk_X509_num(sent); ++i)
    if (sk_X509_value(sent, i) == cert) return true;
  return false;
}

/// OpenSSL would take the first authority of the right name. The peer's own certificates get no
/// such test, or it could order any number of them.
int is_issued_by(X509_STORE_CTX* check, X509* cert, X509* issuer) {
  if (usual_check_issued()(check, cert, issuer) == 0) return 0;
  const bool has_key_ids =
      X509_get0_authority_key_id(cert) != nullptr && X509_get0_subject_key_id(issuer) != nullptr;
  if (cert == issuer || has_key_ids || is_sent_by_peer(check, issuer)) return 1;
  return X509_verify(cert, X509_get0_pubkey(issuer)) == 1 ? 1 : 0;
}

/// Keeps the errors of a signature that is only tried out of the thread's queue.
template <class F>
auto without_errors(F trial) {
  ERR_set_mark();
  const auto outcome = trial();
  ERR_pop_to_mark();
  return outcome;
}

} // namespace

void judge_chains_as_go(X509_STORE* authorities) {
  usual_check_issued();
  X509_STORE_set_verify_cb(authorities, verify_as_go);
  X509_STORE_set_check_issued(authorities, [](X509_STORE_CTX* check, X509* cert, X509* issuer) {
    return without_errors([&] { return is_issued_by(check, cert, issuer); });
  });
}

int verify_as_go(int is_good, X509_STORE_CTX* check) {
  if (is_good == 1) return 1;
  X509* const cert = X509_STORE_CTX_get_current_cert(check);
  const int problem = X509_STORE_CTX_get_error(check);
  const bool is_excused =
      (problem == X509_V_ERR_INVALID_PURPOSE && allows_its_use(check, cert))
      || (problem == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT
          && without_errors([&] { return add_authority_of_equal_name(check, cert); }));
  if (is_excused) X509_STORE_CTX_set_error(check, X509_V_OK);
  return is_excused ? 1 : 0;
}

} // namespace troupe
