// The host names of certificates, by Go's rules.
//
// Pure.
#pragma once

#include <string_view>

namespace troupe {

/// Returns whether a certificate with the DNS name `pattern` is valid for `host`. Case and the
/// host's last dot do not count. A star stands for the whole first label, before any number of
/// others. Texts that are no host names have to be equal.
bool matches_host(std::string_view pattern, std::string_view host);

} // namespace troupe
