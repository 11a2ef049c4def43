// OCSP staples in the handshake of a route or a gateway. `actors/ocsp` decides about them.
//
// The dialed side staples by status_request (RFC 6066). OpenSSL neither sends nor reads that
// extension with a client's certificate, and refuses callbacks for its number. So the dialing side
// staples by a private extension of TLS 1.3: it is empty in CertificateRequest, and holds the DER
// of the response in the first entry of Certificate. Other software ignores the request.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe {

class tls_context;

/// A peer whose chain is verified. Valid during the check.
struct peer_staple {
  X509* cert = nullptr;
  X509* issuer = nullptr; // nullptr: the certificate itself is the trust anchor
  std::string_view der;   // empty: it has sent none
  bool has_dialed = false;
  bool may_wait = false; // this thread may ask a responder
};
/// Called on several threads at once. An error fails the handshake.
using staple_check = std::function<result<void>(const peer_staple&)>;

/// The state of one handshake.
struct staple_exchange {
  const tls_context* tls = nullptr;
  bool may_wait = false; // during the current step
  std::string sent, received;
  std::string failure; // of the check
};

/// Installs the callbacks. They act only on connections with an exchange.
result<void> prepare_staple_exchange(SSL_CTX* ctx);
/// Call it once `ssl` has its role. `tls` and `state` outlive the handshake.
void begin_staple_exchange(SSL* ssl, const tls_context& tls, staple_exchange& state);
/// For OpenSSL's status callback on the dialing side.
bool accepts_server_staple(SSL* ssl);

} // namespace troupe
