// Whether a certificate is valid for a name of a server. Private to the TLS files of this folder.
#pragma once

#include <openssl/types.h>

#include <string>
#include <vector>

namespace troupe {

/// Returns whether the certificate is valid for a host or an address. As in Go, its subject does
/// not count.
bool is_valid_for(X509* cert, const std::string& name);

/// Makes `ssl` the side that dials. It asks for the first host among `names`, which outlive it, and
/// takes a certificate for any of them; `insecure`: any certificate at all.
void expect_server(SSL* ssl, const std::vector<std::string>& names, bool insecure);

/// What was wrong with the name, after X509_V_ERR_HOSTNAME_MISMATCH.
std::string name_problem(const SSL* ssl);

} // namespace troupe
