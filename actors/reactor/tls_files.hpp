// Certificates and keys from PEM files. Errors in the NATS server's (Go's) words; memory that held
// a key is wiped.
#pragma once

#include <openssl/types.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

struct x509_deleter {
  void operator()(X509* x) const { X509_free(x); }
  void operator()(EVP_PKEY* x) const { EVP_PKEY_free(x); }
};
using x509_ptr = std::unique_ptr<X509, x509_deleter>;
using pkey_ptr = std::unique_ptr<EVP_PKEY, x509_deleter>;

struct certificate_chain {
  std::vector<x509_ptr> certs;  // at least one; the first is the server's own
  pkey_ptr key;
};

/// The chain of `cert_file` with the key of `key_file`, which belongs to its first certificate. An
/// error has the words of Go; `broken` gets the file that they are about, where they do not name it.
result<certificate_chain> load_certificate_chain(const std::string& cert_file,
                                                 const std::string& key_file,
                                                 std::string* broken = nullptr);

/// All certificates of a file that can be read; at least one.
result<std::vector<x509_ptr>> load_authorities(const std::string& ca_file);

/// The lines where certificates begin that do not count, as they are cut off or damaged.
std::vector<int> find_broken_certificates(const std::string& file);

/// Returns a time of a certificate or an OCSP response, or nothing if it is malformed.
std::optional<std::chrono::sys_seconds> read_asn1_time(const ASN1_TIME* time);

} // namespace troupe
