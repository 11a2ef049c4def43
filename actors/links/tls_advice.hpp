// What to do about a handshake of TLS between two servers that failed.
//
// Pure.
#pragma once

#include <string_view>

namespace troupe::links {

/// For a failure in the words of `transport::failure`; empty: nothing is known to help.
std::string_view tls_advice(std::string_view failure);

} // namespace troupe::links
