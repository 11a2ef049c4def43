#include "actors/reactor/tls_authorities.hpp"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace troupe {
namespace {

constexpr std::array authority_bundles{
    "/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu, Arch, Gentoo
    "/etc/pki/tls/certs/ca-bundle.crt",                  // Fedora, RHEL, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // the same, without the link above
    "/etc/ssl/ca-bundle.pem",                            // SUSE
    "/etc/pki/tls/cacert.pem",                           // OpenELEC
    "/etc/ssl/cert.pem",                                 // Alpine
};
constexpr std::array authority_folders{"/etc/ssl/certs", "/etc/pki/tls/certs"};

bool has_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0';
}

} // namespace

void trust_system_authorities(X509_STORE* store, const std::string& root) {
  X509_STORE_set_default_paths(store);
  const bool has_bundle = has_variable(X509_get_default_cert_file_env())
                          || ::access((root + X509_get_default_cert_file()).c_str(), R_OK) == 0;
  if (!has_bundle)
    for (const char* const bundle : authority_bundles)
      if (X509_STORE_load_file(store, (root + bundle).c_str()) == 1) break;
  if (!has_variable(X509_get_default_cert_dir_env()))
    for (const char* const folder : authority_folders)
      X509_STORE_load_path(store, (root + folder).c_str());
  ERR_clear_error();
}

} // namespace troupe
