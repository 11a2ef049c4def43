#include "actors/reactor/staple_exchange.hpp"

#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <exception>
#include <new>

#include "actors/reactor/tls_choice.hpp"
#include "actors/reactor/tls_context.hpp"

namespace troupe {
namespace {

/// In the range for private use (RFC 8446, section 11). Other releases depend on it.
constexpr unsigned dialer_staple_extension = 0xff54;
/// The extensions of a certificate share 64 KiB. Above this size the peer asks the responder.
constexpr size_t max_dialer_staple_bytes = 32 * 1024;

int staple_exchange_index() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

staple_exchange* staple_exchange_of(const SSL* ssl) {
  return static_cast<staple_exchange*>(SSL_get_ex_data(ssl, staple_exchange_index()));
}

bool passes_staple_check(staple_exchange& state, const STACK_OF(X509) * chain, std::string_view der,
                         bool has_dialed) {
  const peer_staple shown{sk_X509_value(chain, 0),
                          sk_X509_num(chain) > 1 ? sk_X509_value(chain, 1) : nullptr, der,
                          has_dialed, state.may_wait};
  if (shown.cert == nullptr) return false;
  try {
    const result<void> checked = state.tls->check_staple(shown);
    if (checked) return true;
    state.failure = checked.error().context;
  } catch (const std::exception& e) { // it must not unwind OpenSSL
    state.failure = std::string("the OCSP check of the peer failed: ") + e.what();
  }
  return false;
}

int write_staple_extension(SSL* ssl, unsigned, unsigned message, const unsigned char** out,
                           size_t* size, X509*, size_t chain_index, int*, void*) {
  staple_exchange* const state = staple_exchange_of(ssl);
  if (state == nullptr) return 0;
  if (SSL_is_server(ssl) == 1) return (message & SSL_EXT_TLS1_3_CERTIFICATE_REQUEST) != 0 ? 1 : 0;
  if (chain_index != 0) return 0;
  state->sent = own_staple(ssl, state->tls->certificates()).value_or("");
  if (state->sent.empty() || state->sent.size() > max_dialer_staple_bytes) return 0;
  *out = reinterpret_cast<const unsigned char*>(state->sent.data());
  *size = state->sent.size();
  return 1;
}

int read_staple_extension(SSL* ssl, unsigned, unsigned, const unsigned char* in, size_t size, X509*,
                          size_t chain_index, int*, void*) {
  staple_exchange* const state = staple_exchange_of(ssl);
  if (state != nullptr && SSL_is_server(ssl) == 1 && chain_index == 0)
    state->received.assign(reinterpret_cast<const char*>(in), size);
  return 1;
}

/// If the peer's own certificate is the trust anchor, the rest of the chain is only the peer's
/// word, and must not vouch for a staple.
void drop_untrusted_issuers(X509_STORE_CTX* store) {
  if (X509_STORE_CTX_get_num_untrusted(store) != 0) return;
  STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(store);
  while (sk_X509_num(chain) > 1)
    X509_free(sk_X509_pop(chain));
}

/// In TLS 1.2 a server's staple follows its certificate, so only a dialer's is checked here.
int verify_chain_and_staple(X509_STORE_CTX* store, void*) {
  if (X509_verify_cert(store) != 1) return 0;
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  staple_exchange* const state = staple_exchange_of(ssl);
  if (state == nullptr) return 1;
  drop_untrusted_issuers(store);
  if (SSL_is_server(ssl) != 1) return 1;
  if (passes_staple_check(*state, X509_STORE_CTX_get0_chain(store), state->received, true))
    return 1;
  X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
  return 0;
}

} // namespace

result<void> prepare_staple_exchange(SSL_CTX* ctx) {
  SSL_CTX_set_cert_verify_callback(ctx, verify_chain_and_staple, nullptr);
  constexpr unsigned messages =
      SSL_EXT_TLS1_3_ONLY | SSL_EXT_TLS1_3_CERTIFICATE_REQUEST | SSL_EXT_TLS1_3_CERTIFICATE;
  if (SSL_CTX_add_custom_ext(ctx, dialer_staple_extension, messages, write_staple_extension,
                             nullptr, nullptr, read_staple_extension, nullptr)
      != 1)
    return error{errc::unavailable, "OpenSSL refuses the TLS extension for OCSP staples"};
  return {};
}

void begin_staple_exchange(SSL* ssl, const tls_context& tls, staple_exchange& state) {
  state.tls = &tls;
  // A connection without its state would go unchecked.
  if (SSL_set_ex_data(ssl, staple_exchange_index(), &state) != 1) throw std::bad_alloc();
  // A resumed session would skip the check.
  SSL_set_num_tickets(ssl, 0);
  SSL_set_options(ssl, SSL_OP_NO_TICKET);
  // A staple proves nothing without a verified issuer.
  if (SSL_is_server(ssl) != 1 && !tls.options().insecure)
    SSL_set_tlsext_status_type(ssl, TLSEXT_STATUSTYPE_ocsp);
}

bool accepts_server_staple(SSL* ssl) {
  staple_exchange* const state = staple_exchange_of(ssl);
  if (state == nullptr) return true;
  unsigned char* bytes = nullptr;
  const long size = SSL_get_tlsext_status_ocsp_resp(ssl, &bytes);
  std::string_view der;
  if (size > 0)
    der = std::string_view(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
  return passes_staple_check(*state, SSL_get0_verified_chain(ssl), der, false);
}

} // namespace troupe
