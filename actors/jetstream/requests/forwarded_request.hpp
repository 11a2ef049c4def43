// A request to the API as one node passes it to another. Its answer goes to the reply subject of
// the message, which leads back to that node.
//
// Pure. The decoder is safe on any bytes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/release.hpp"

namespace troupe::jetstream {

/// Tells the receiving node how to serve a request.
enum class request_purpose : std::uint8_t {
  as_asked = 0,
  alone = 1,       // its manager serves it, as on a node without a cluster
  created = 2,     // the catalog has the change: the stream's leader gives the answer
  updated = 3,     // the same
  last_resort = 4, // no leader was found in time
  migration =
      5, // a restore that copies nats-server's stream; `version` is the time of its creation
};

enum class request_sender : std::uint8_t {
  client = 0,
  command = 1,          // `troupe backup` and the like: no client may see the request or its data
  detoured_command = 2, // the same, from beyond a leaf connection
};

struct forwarded_request {
  std::string subject, headers, body;
  std::string requester; // JSON, for advisories; may be empty
  request_purpose purpose = request_purpose::as_asked;
  std::uint64_t version = 0;
  std::chrono::nanoseconds time_left{};
  request_sender sender = request_sender::client;
};

/// The same in the system account, across a leaf connection.
struct detoured_request {
  std::string account, request;
};
void fields(auto& io, detoured_request& x) { io(x.account, x.request); }

std::string encode_forwarded(const forwarded_request& request, level_number level);
std::optional<forwarded_request> decode_forwarded(std::string_view bytes);

} // namespace troupe::jetstream
