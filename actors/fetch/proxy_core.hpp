// Through which proxy a web server is reached, by HTTP_PROXY, HTTPS_PROXY and NO_PROXY, with the
// rules of Go's http client.
//
// Pure: the variables' values are arguments.
#pragma once

#include <optional>
#include <string>

#include "actors/fetch/http_url.hpp"

namespace troupe {

struct proxy_variables {
  std::string http, https, no_proxy;
  /// As under a web server, where HTTP_PROXY may be a request's header "Proxy".
  bool cgi = false;
};

struct http_proxy {
  std::string scheme; // "http", "https" or "socks5h": names are the proxy's to look up
  http_url at;
};

/// Nothing: directly. Loopback addresses always are, and a variable that is no URL does not count.
/// `malformed`: a proxy of an unknown kind, or one that must not be used.
result<std::optional<http_proxy>> choose_proxy(const http_url& to,
                                               const proxy_variables& variables);

} // namespace troupe
