#include "actors/links/tls_advice.hpp"

#include <utility>

namespace troupe::links {
namespace {

/// The first whose words stand in the failure.
constexpr std::pair<std::string_view, std::string_view> advices[] = {
    {"no status from its responder", "make the responder reachable, or name it in ocsp { urls }"},
    {"bad status for OCSP Staple", "give the other server a new certificate"},
    {"peer not current", "correct the clocks, or raise ocsp.allowed_clockskew"},
    {"failed to get issuer", "ca_file has to name the authority of the other server's certificate"},
    {"bad certificate status response",
     "the other server has no good OCSP status of this one: its log names the remedy"},
    {"remote error: tls: unknown certificate authority",
     "the ca_file of the other server does not name the authority of this server's certificate"},
    {"signed by unknown authority",
     "name the authority of the other server's certificate in ca_file of cluster { tls }"},
    {"certificate is",
     "dial the server by a name in its certificate, or issue it with the name above"},
    {"incompatible key usage",
     "servers dial each other: a certificate for routes is for clientAuth and for serverAuth"},
    {"expired", "renew the certificate and reload the server that shows it"},
    {"didn't provide a certificate",
     "the other server needs cert_file and key_file in cluster { tls }"},
    {"certificate required", "this server needs cert_file and key_file in cluster { tls }"},
    {"not pinned", "add the SHA-256 of the other server's key to pinned_certs of cluster { tls }"},
    {"does not look like a TLS handshake",
     "the other side speaks without TLS: all servers of a cluster need cluster { tls }, or none"},
    {"timeout", "the other side is no server with TLS on its routes, or is too busy for one"},
};

} // namespace

std::string_view tls_advice(std::string_view failure) {
  for (const auto& [words, advice] : advices)
    if (failure.find(words) != failure.npos) return advice;
  return {};
}

} // namespace troupe::links
