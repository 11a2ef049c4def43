// What a request says about the proxies that it has passed. Any client can say the same.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "protocol/websocket/http_request.hpp"

namespace troupe::http {

/// Returns the client's address as the request's headers claim it, in at most 400 bytes of
/// printable ASCII. An IP address loses its port. The text is "unknown" if the headers show a proxy
/// but no address, and empty if they show no proxy.
std::string forwarded_for(const websocket::http_request& request);

/// Returns the part of that text which the nearest proxy has written, if there is a proxy.
std::string_view last_hop_of(std::string_view forwarded);

} // namespace troupe::http
