// The messages that links have carried.
#pragma once

#include <cstdint>

namespace troupe::observe {

/// Bytes are those of headers and payloads.
struct link_traffic {
  uint64_t in_msgs = 0, in_bytes = 0, out_msgs = 0, out_bytes = 0;
  bool operator==(const link_traffic&) const = default;
};

} // namespace troupe::observe
