// The system's certificate authorities. OpenSSL knows only the paths of the distribution that built
// it, and the binary runs on others too.
#pragma once

#include <openssl/types.h>

#include <string>

namespace troupe {

/// Adds OpenSSL's default paths, and the first bundle at the usual paths if the default one is
/// missing. `SSL_CERT_FILE` replaces the bundles and `SSL_CERT_DIR` the folders, as for
/// nats-server. The usual paths are looked up below `root`. Reads files.
void trust_system_authorities(X509_STORE* store, const std::string& root = {});

} // namespace troupe
