// Makes OpenSSL accept the certificate chains that Go accepts, and so nats-server.
//
// Thread: any. The functions run within handshakes.
#pragma once

#include <openssl/types.h>

namespace troupe {

/// Applies Go's rules to every check against these authorities. Only the extended key usage limits
/// a certificate's purpose. Without key ids, the signature tells which authority of a name is the
/// issuer.
void judge_chains_as_go(X509_STORE* authorities);

/// The verify callback of such a store. A connection with a callback of its own calls this first.
int verify_as_go(int is_good, X509_STORE_CTX* check);

} // namespace troupe
