// The messages that links have carried.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::observe {

/// Bytes are those of headers and payloads.
struct link_traffic {
  uint64_t in_msgs = 0, in_bytes = 0, out_msgs = 0, out_bytes = 0;
  bool operator==(const link_traffic&) const = default;
};

struct ended_link : link_traffic {
  uint64_t dropped_msgs = 0, id = 0;
  std::string peer, account;
};

} // namespace troupe::observe
