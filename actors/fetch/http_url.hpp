// URLs of web servers: what a request needs of them.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "protocol/url.hpp"

namespace troupe {

struct http_url {
  bool tls = false;
  std::string host;   // without the brackets of IPv6
  std::string port;   // digits
  std::string target; // path and query, at least "/"
  std::string login;  // "name:password" in front of the host; empty: none

  /// "https://host:port": whom a login is meant for.
  std::string origin() const;
};

/// `http://[name[:password]@]host[:port]/path?query`; fragments are refused. `malformed`.
result<http_url> parse_http_url(std::string_view text);

} // namespace troupe
