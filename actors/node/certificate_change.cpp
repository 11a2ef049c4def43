#include "actors/node/certificate_change.hpp"

#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cstddef>

#include "actors/reactor/tls_context.hpp"
#include "actors/reactor/tls_session.hpp"
#include "actors/session/websocket_policy.hpp"

namespace troupe {

namespace {

/// Digests of what a context shows, in its order, and of the authorities that it trusts.
std::vector<std::string> certificates_of(const tls_context& tls) {
  std::vector<std::string> out;
  for (const own_certificate& own : tls.certificates())
    for (const x509_ptr& cert : own.chain.certs)
      out.push_back(certificate_sha256(cert.get()));
  // The system's authorities are loaded when they are needed, so they tell nothing.
  if (tls.options().ca_file.empty()) return out;
  const auto first_authority = static_cast<std::ptrdiff_t>(out.size());
  X509_STORE* store = SSL_CTX_get_cert_store(tls.get());
  X509_STORE_lock(store); // handshakes sort it
  const STACK_OF(X509_OBJECT)* objects = X509_STORE_get0_objects(store);
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i)
    if (X509* cert = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i)))
      out.push_back(certificate_sha256(cert));
  X509_STORE_unlock(store);
  std::sort(out.begin() + first_authority, out.end());
  return out;
}

bool renewed(const tls_context_ptr& before, const tls_context_ptr& after) {
  return before && after && certificates_of(*before) != certificates_of(*after);
}

} // namespace

std::vector<std::string> renewed_certificate_lines(const node_policy& before,
                                                   const node_policy& after) {
  std::vector<std::string> lines;
  if (renewed(before.tls, after.tls)) lines.emplace_back("Reloaded: tls = enabled");
  if (before.websocket && after.websocket && renewed(before.websocket->tls, after.websocket->tls))
    lines.emplace_back("Reloaded: websocket");
  if (before.mqtt && after.mqtt && renewed(before.mqtt->tls, after.mqtt->tls))
    lines.emplace_back("Reloaded: MQTT");
  return lines;
}

} // namespace troupe
