// Where a leaf node's remote is, or the proxy before it: `scheme://user:pass@host:port/path`.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/peer/route_url.hpp"

namespace troupe {

struct leaf_url : route_url {
  std::string scheme; // in lower case; may be empty
  std::string path;   // without a slash at its end

  bool is_websocket() const { return scheme == "ws" || scheme == "wss"; }
  bool operator==(const leaf_url&) const = default;
};

/// Nothing: it has no host, a bad port, or bytes that must not stand in an HTTP request.
std::optional<leaf_url> read_leaf_url(std::string_view text, int default_port);

} // namespace troupe
