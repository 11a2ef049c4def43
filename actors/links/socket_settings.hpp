// The limits of a link's socket.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "protocol/limits.hpp"

namespace troupe::links {

/// The options that shape the protocol's lines in the log.
struct trace_settings {
  bool is_allowed = true; // false: `trace_connections` selects some clients
  bool headers_only = false;
  int64_t max_payload_bytes = 0; // 0: all

  template <class Options>
  static trace_settings of(const Options& server) {
    return {server.trace_connections.empty(), server.trace_headers, server.max_traced_msg_len};
  }
};

struct socket_settings {
  std::chrono::nanoseconds tls_timeout = std::chrono::seconds(2);     // for each stage to come up
  std::chrono::nanoseconds write_deadline = std::chrono::seconds(10); // for a write's first byte
  bool close_when_stuck = false; // after that deadline; otherwise the heartbeat decides
  /// Beyond it all publishers wait. Twice as much, from those that cannot, closes the link.
  size_t max_backlog = size_t{256} * 1024 * 1024;
  bool holds_nobody = false; // no_fast_producer_stall: the link is closed at `max_backlog` instead
  /// Bounds outgoing lines too: a peer with the same setting closes the link at a longer one.
  uint32_t max_control_line = default_max_control_line_bytes;
  trace_settings trace;
};

} // namespace troupe::links
